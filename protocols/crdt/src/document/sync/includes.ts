/** Tells how much of a received update a document already has. */

import { without } from "../core/changes.ts";
import { type Doc } from "../core/doc.ts";
import { clocksOf, deletedRanges } from "../wire/encode.ts";
import { type Bytes } from "../wire/input.ts";
import { idsIn } from "../wire/updates.ts";

/**
 * Whether a document already has everything in an update. Pending parts, which wait for missing updates, count as
 * present, because a replica includes them when it sends its state.
 * @throws DocumentError `malformed` or `too-large`.
 */
export function includes(doc: Doc, update: Bytes): boolean {
  const { structs, deletes } = idsIn([update]);
  const waiting = idsIn(doc.waiting());
  const clocks = clocksOf(doc.store);
  for (const [client, ranges] of structs) {
    const known = [0, clocks.get(client) ?? 0, ...(waiting.structs.get(client) ?? [])];
    if (without(ranges, known).length > 0) return false;
  }
  if (deletes.size === 0) return true;
  const deleted = deletedRanges(doc.store);
  for (const [client, ranges] of deletes) {
    const known = [...(deleted.get(client) ?? []), ...(waiting.deletes.get(client) ?? [])];
    if (without(ranges, known).length > 0) return false;
  }
  return true;
}

/**
 * Whether parts of an applied update wait for missing ones.
 *
 * @throws DocumentError `malformed` or `too-large`.
 */
export function isIncomplete(doc: Doc, update: Bytes): boolean {
  if (!doc.isWaiting) return false;
  const { structs, deletes } = idsIn([update]);
  const clocks = clocksOf(doc.store);
  return [...structs, ...deletes].some(([client, ranges]) => {
    return ranges.at(-2)! + ranges.at(-1)! > (clocks.get(client) ?? 0);
  });
}
