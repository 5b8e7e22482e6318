/** Gives a document the content of an earlier version, or of another document. */

import { Doc, erasureOf, mergeUpdates, revert } from "@quorate/crdt/document";

/**
 * Returns an update with the difference between a document and a version. It merges with concurrent edits like any
 * other.
 *
 * @param client - An id with which no client has written into the document.
 */
export function restoring(doc: Doc, version: Doc, client: number): Uint8Array {
  return differenceOf(doc.encode(), client, (copy) => revert(copy, version));
}

/**
 * Returns an update that deletes everything in a document, and inserts the content of `wanted` under the new id
 * `client`.
 */
export function replacing(doc: Doc, wanted: Doc, client: number): Uint8Array {
  const erasure = erasureOf(doc);
  const insertion = differenceOf(mergeUpdates([doc.encode(), erasure]), client, (copy) => revert(copy, wanted));
  return mergeUpdates([erasure, insertion]);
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
