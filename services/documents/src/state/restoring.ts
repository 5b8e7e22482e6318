/** Gives a document the content of an earlier version. */

import { Doc, mergeUpdates, revert } from "@quorate/crdt/document";

/**
 * Returns an update with the difference between a document and a version. It merges with concurrent edits like any other.
 *
 * @param client - An id with which no client has written into the document.
 */
export function restoring(doc: Doc, version: Doc, client: number): Uint8Array {
  return differenceOf(doc.encode(), client, (copy) => revert(copy, version));
}

/** Runs one transaction on the document that `state` encodes, and returns the update of that transaction. */
export function differenceOf(state: Uint8Array, client: number, edit: (copy: Doc) => void): Uint8Array {
  const options = { client, cleansUp: false, pendingBytes: Number.MAX_SAFE_INTEGER };
  const copy = new Doc(options);
  copy.apply(state);
  let difference = mergeUpdates([]);
  copy.onUpdate((update) => (difference = update));
  edit(copy);
  return difference;
}
