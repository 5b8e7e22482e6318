/**
 * Estimates how much memory an open document takes. This depends more on its structure than on its stored size: a text
 * takes about its stored size, while small maps take forty times as much. The constants were measured on 64-bit V8, and
 * err on the high side.
 */

import { type Doc } from "../core/doc.ts";
import { clocksOf } from "../wire/encode.ts";
import { type Bytes } from "../wire/input.ts";
import { idsIn } from "../wire/updates.ts";

const ITEM_BYTES = 144;
/** Memory for one list. This matters for maps, where every key has its own list. */
const LIST_BYTES = 320;
/**
 * Estimated bytes of memory for each byte of stored content. The factor is that of decoded JSON, the most expensive
 * kind of content.
 */
const CONTENT_RATIO = 10;
/** Minimum size of an encoded struct. */
const STRUCT_BYTES = 2;

/**
 * Returns the estimated memory of an open document in bytes.
 * @param storedBytes - Size of the document as last encoded by `save`, plus the size of all updates since.
 */
export function memoryOf({ store }: Doc, storedBytes: number): number {
  return store.used * ITEM_BYTES + store.sequences.length * LIST_BYTES + storedBytes * CONTENT_RATIO;
}

/**
 * Whether an update adds no more than `roomBytes` to {@link memoryOf}. Known structs and deletions add nothing.
 * @throws DocumentError `malformed` or `too-large`.
 */
export function fitsInto(doc: Doc, update: Bytes, roomBytes: number): boolean {
  const costOf = (structs: number, bytes: number): number => {
    return structs * (ITEM_BYTES + LIST_BYTES) + bytes * CONTENT_RATIO;
  };
  const { byteLength } = update;
  if (costOf(byteLength / STRUCT_BYTES, byteLength) <= roomBytes) return true;
  const clocks = clocksOf(doc.store);
  let [all, added] = [0, 0];
  for (const [client, ranges] of idsIn([update]).structs) {
    const known = clocks.get(client) ?? 0;
    for (let at = 0; at < ranges.length; at += 2) {
      all++;
      if (ranges[at]! + ranges[at + 1]! > known) added++;
    }
  }
  return added === 0 || costOf(added, (byteLength * added) / all) <= roomBytes;
}
