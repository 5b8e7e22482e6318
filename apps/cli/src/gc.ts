/** Tunes V8's garbage collector for a node's process. */

import { constants, PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";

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

/**
 * {@link limitYoungGeneration} lets a semi-space, which is one half of V8's young generation, double as long as it has
 * less room than this. So it stops growing at 4 MB.
 */
const SEMI_SPACE_BYTES = 3 << 20;

/**
 * Keeps V8's young generation small, for `quorate etcd`. Under load, V8 grows it to about 50 MB, which is a quarter
 * of a member's memory. A member gains nothing from that, because its data lives outside the heap and the objects of a
 * request die at once.
 *
 * V8 reads `--max-semi-space-size` only at its start, so we switch the growth off and on instead. It has to be switched
 * on again because V8 shrinks the young generation of an idle process. We never shrink it ourselves, and
 * a member's start has usually grown it to 16 MB.
 */
export function limitYoungGeneration(): void {
  const options = [...process.execArgv, process.env["NODE_OPTIONS"]].join(" ");
  if (/semi.space/.test(options)) return;
  let mayGrow = true;
  const observer = new PerformanceObserver(() => {
    // `space_size` is no measure of the room, because it counts only the pages that V8 is using just now.
    const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
    const isSmall = young === undefined || young.space_used_size + young.space_available_size < SEMI_SPACE_BYTES;
    if (isSmall !== mayGrow) setFlagsFromString(`--semi-space-growth-factor=${isSmall ? 2 : 1}`);
    mayGrow = isSmall;
  });
  observer.observe({ entryTypes: ["gc"] });
}

function isFullCollection(entry: object): boolean {
  // Node's types do not describe the details of entries.
  const { detail } = entry as { readonly detail: { readonly kind: number } };
  return detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}
