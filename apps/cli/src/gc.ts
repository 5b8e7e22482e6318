/** Tunes V8's garbage collector for a node's process. */

import { constants, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics, setFlagsFromString } from "node:v8";

/**
 * Makes full collections more frequent, for nodes that run the documents service. A busy node then uses a fifth less
 * memory for the same CPU time.
 *
 * Most of a document lives outside V8's heap, and the garbage from edits dies young, so the old generation needs little
 * headroom. V8 rereads the flag after each collection.
 */
export function collectSooner(): void {
  setFlagsFromString("--heap-growing-percent=30");
}

/**
 * Between two full garbage collections, we let a small heap and its buffers grow by half of the buffers' size. These
 * constants are the lower and upper limits of that growth.
 */
const MIN_ROOM_BYTES = 32 << 20;
const MAX_ROOM_BYTES = 96 << 20;
/** If full collections are further apart than this, they cost little, so we save memory and keep V8's default. */
const FREQUENT_MS = 5000;

/**
 * Makes full collections less frequent, for nodes without the documents service.
 *
 * V8 counts new buffers as heap growth, and lets a small heap grow by only a few MB. By default, a node would therefore
 * mark its whole heap whenever its log has grown by that much. Nodes with a large heap or few writes keep V8's default.
 */
export function collectLater(): void {
  // Leave the flags alone in a run that saves the code cache, because V8 rejects a cache that was saved under different
  // flags.
  if (process.env["QUORATE_SAVE_CODE"] === "1") return;
  let lastMs = -Infinity;
  const observer = new PerformanceObserver((list) => {
    if (!list.getEntries().some(isFullCollection)) return;
    const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
    const roomBytes = Math.max(MIN_ROOM_BYTES, Math.min(bufferBytes / 2, MAX_ROOM_BYTES));
    const percent = Math.round((100 * roomBytes) / heapBytes);
    const isFrequent = performance.now() - lastMs < FREQUENT_MS;
    lastMs = performance.now();
    setFlagsFromString(`--heap-growing-percent=${isFrequent && percent >= 100 ? percent : 0}`);
  });
  observer.observe({ entryTypes: ["gc"] });
}

function isFullCollection(entry: object): boolean {
  // Node's types do not describe the details of entries.
  const { detail } = entry as { readonly detail: { readonly kind: number } };
  return detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}
