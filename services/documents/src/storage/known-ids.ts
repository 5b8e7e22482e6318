/**
 * Caches which Yjs ids an update contains, for the whole-document updates that pass between the node and the
 * application's database. With the ids, we can tell whether one update includes another without decoding them. For a
 * large document, decoding would take longer than storing it.
 */

import { covers, type Doc, encodeCached, type Ids, idsOfUpdate } from "@quorate/crdt/document";

const known = new WeakMap<Uint8Array, Ids>();

/** Encodes a whole document, and remembers the ids in the result. */
export function encodeWhole(doc: Doc): Uint8Array {
  const { update, ids } = encodeCached(doc);
  known.set(update, ids());
  return update;
}

/** Remembers the ids in an update, by taking them from a document that consists of exactly that update. */
export function rememberIds(update: Uint8Array, doc: Doc): void {
  known.set(update, encodeCached(doc).ids());
}

/**
 * Returns the ids in an update, which must not be modified afterwards.
 * @throws DocumentError if the update is invalid.
 */
export function idsIn(update: Uint8Array): Ids {
  let ids = known.get(update);
  if (ids === undefined) known.set(update, (ids = idsOfUpdate(update)));
  return ids;
}

/**
 * Whether the update `whole` has everything in the update `part`.
 * @throws DocumentError if one of them is invalid.
 */
export function hasAllOf(whole: Uint8Array, part: Uint8Array): boolean {
  return covers(idsIn(whole), idsIn(part));
}
