/** The memory of the process, and the sizes of caches and buffers that follow from it. */

import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";

/** The memory that this process may use: of its control group if that is limited, otherwise of the machine. */
export function memoryBytes(): number {
  const constrained = process.constrainedMemory();
  return constrained > 0 ? Math.min(constrained, totalmem()) : totalmem();
}

/** With this much memory, caches and buffers have their full sizes. */
const AMPLE_BYTES = 4 * 2 ** 30;
/** Below this part of their sizes, ordinary requests would not fit. */
const LEAST_PART = 1 / 8;

/** The size of a cache or a shared buffer: `fullBytes`, or less in proportion if the process has little memory. */
export function budgetBytes(fullBytes: number, memory: number = memoryBytes()): number {
  return Math.floor(fullBytes * Math.min(1, Math.max(LEAST_PART, memory / AMPLE_BYTES)));
}

/** A part of the bytes that the heap of this thread may have. NODE_OPTIONS=--max-old-space-size=MB changes them. */
export function heapPart(part: number): number {
  return Math.floor(getHeapStatistics().heap_size_limit * part);
}
