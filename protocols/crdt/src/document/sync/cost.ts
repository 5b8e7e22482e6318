/**
 * Limits the time that merging an update may take. YATA compares an insertion with all concurrent insertions at the
 * same position, so a crafted update can take quadratic time.
 */

import { contains, sortRanges } from "../core/changes.ts";
import { type Doc } from "../core/doc.ts";
import { type Bytes } from "../wire/input.ts";
import { load } from "../wire/load.ts";
import { save } from "../wire/save.ts";
import { idsIn } from "../wire/updates.ts";

/** Minimum encoded size of a struct that is inserted into a list: its kind, an origin and its content. */
const STRUCT_BYTES = 4;

/**
 * Checks that merging an update is not too expensive, without changing the document. A merge steps over concurrent
 * insertions to place each new item, and `scanSteps` limits the number of those steps. The limit includes the work for
 * buffered updates that this one unblocks.
 *
 * If the document and the update are too small to exceed the limit, the check ends there. Otherwise the update is tried
 * on a copy.
 * @throws DocumentError `too-large` if the merge takes more steps, or any error of {@link Doc.apply}.
 */
export function checkCost(doc: Doc, update: Bytes, scanSteps: number): void {
  const updates = releases(doc, update) ? [update, ...doc.waiting()] : [update];
  const { store } = doc;
  const areFew = (structs: number): boolean => structs * (store.used + structs) <= scanSteps;
  let bytes = 0;
  for (const { byteLength } of updates) bytes += byteLength;
  if (areFew(bytes / STRUCT_BYTES)) return;
  let structs = 0;
  for (const ranges of idsIn(updates).structs.values()) structs += ranges.length / 2;
  if (areFew(structs)) return;
  const copy = load(save(doc), { client: doc.client, cleansUp: false });
  copy.store.scanSteps = scanSteps;
  copy.apply(update);
}

/**
 * Whether the update contains an item that buffered updates are waiting for. Merging it would then merge those updates,
 * too.
 */
function releases(doc: Doc, update: Bytes): boolean {
  if (!doc.isWaiting) return false;
  for (const [client, ranges] of idsIn([update]).structs) {
    const own = [...ranges];
    sortRanges(own);
    if (contains(own, doc.awaited(client))) return true;
  }
  return false;
}
