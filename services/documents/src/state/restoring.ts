/** Gives a document the content of an earlier version. */

import { clearingOf, Doc, load, SharedArray } from "@quorate/crdt/document";

/**
 * Returns an update that deletes the content of all roots and inserts a copy of that of the version. What others write
 * meanwhile stays.
 *
 * Only editors know the kinds of roots. A copy has the items and the keys of any kind, so each root is opened as an array.
 *
 * @param version - As written by `save`.
 */
export function restoring(doc: Doc, version: Uint8Array): Uint8Array {
  const client = Math.floor(Math.random() * 2 ** 32);
  const past = load(version, { client });
  const restored = clearedCopyOf(doc, client);
  restored.transact(() => {
    for (const name of past.rootNames()) {
      const draft = past.root(name, SharedArray).copy();
      const { branch } = restored.root(name, SharedArray);
      draft.fill(restored, branch);
    }
  });
  return restored.encode(doc.stateVector());
}

function clearedCopyOf(doc: Doc, client: number): Doc {
  const copy = new Doc({ client, cleansUp: false });
  copy.apply(doc.encode());
  // Deleting a range would leave its formatting marks, and one without an end would format the restored content.
  copy.apply(clearingOf(doc));
  return copy;
}
