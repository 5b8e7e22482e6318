/** How V8 collects garbage in the process of a node. */

import { constants, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics, setFlagsFromString } from "node:v8";

/**
 * For a node with documents. Lets a busy one take a fifth less memory, at the same CPU time. Most of a document is outside of V8's heap, and the
 * garbage of edits is collected young: so V8 needs little room for old garbage. It reads the flag after each collection.
 */
export function collectSooner(): void {
  setFlagsFromString("--heap-growing-percent=30");
}

/** Growth of a small heap and its buffers between two full collections: half of the buffers, within these limits. */
const MIN_ROOM_BYTES = 32 << 20;
const MAX_ROOM_BYTES = 96 << 20;
/** Full collections at longer intervals than this cost little, so memory has priority. */
const FREQUENT_MS = 5000;

/**
 * For a node without documents. V8 counts new buffers as growth of the heap, and lets a small heap grow by only a few MB.
 * So a node would mark its whole heap each time that its log has grown by that much. A large heap, and a node with few
 * writes, keep V8's own rule.
 */
export function collectLater(): void {
  // V8 rejects a code cache that was saved under other flags.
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
