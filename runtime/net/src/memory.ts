/** Finds out how much memory the process has, and scales caches and buffers to fit. */

import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";

/**
 * Returns the memory that this process may use: its cgroup's limit if there is one, and otherwise the machine's memory.
 */
export function memoryBytes(): number {
  const constrained = process.constrainedMemory();
  return constrained > 0 ? Math.min(constrained, totalmem()) : totalmem();
}

/** With this much memory, caches and buffers have their full sizes. */
const AMPLE_BYTES = 4 * 2 ** 30;
/**
 * Caches and buffers never shrink below this fraction of their full size, because ordinary requests would no longer
 * fit.
 */
const MIN_FRACTION = 1 / 8;

/** The size of a cache or a shared buffer: `fullBytes`, or less in proportion if the process has little memory. */
export function budgetBytes(fullBytes: number, memory: number = memoryBytes()): number {
  return Math.floor(fullBytes * Math.min(1, Math.max(MIN_FRACTION, memory / AMPLE_BYTES)));
}

/** Memory that a node needs beside its state. */
const BASE_BYTES = 512 * 2 ** 20;

/**
 * Returns the size of the largest state that fits into the process's memory, rounded down to whole MiB. A node needs
 * three times the size of its state, plus 512 MiB (docs/operating/sizing.md). With little memory, that formula would
 * leave nothing. So the result is at least an eighth of the memory, which is safe because the node's buffers shrink
 * too.
 */
export function stateMemoryBytes(memory: number = memoryBytes()): number {
  const bytes = Math.max((memory - BASE_BYTES) / 3, memory / 8);
  return Math.floor(bytes / 2 ** 20) * 2 ** 20;
}

/**
 * Returns a fraction of this thread's heap limit, in bytes. `NODE_OPTIONS=--max-old-space-size=MB` changes that limit.
 */
export function heapPart(part: number): number {
  return Math.floor(getHeapStatistics().heap_size_limit * part);
}
