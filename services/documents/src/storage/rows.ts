/**
 * Computes updates from what the application has stored for a document. We call that the document's _row_, although it
 * may just as well be a file or an object in a bucket.
 */

import { covers, deletedUnits, Doc, idsOf, type Json, revert, writeContent } from "@quorate/crdt/document";
import { crc32c, utf8 } from "@quorate/kernel";

import { copyOf } from "../hooks/readable.ts";
import { encodeWhole, hasAllOf, idsIn } from "./known-ids.ts";

/** What the cluster remembers of an unloaded document. */
export interface Remains {
  /** The document with all of its content deleted, so that only the ids are left. */
  readonly doc: Doc;
  /** How many units of content (characters, for example) had been deleted from the document before it was unloaded. */
  readonly deletedUnits: number;
}

/**
 * Returns the result of the `load` hook as an update, or undefined if it has no content.
 * @throws Error if it is neither an update nor JSON with roots.
 */
export function rowOf(content: unknown): Uint8Array | undefined {
  if (content === undefined || content === null) return undefined;
  if (content instanceof Uint8Array) return content;
  const prototype: unknown = typeof content === "object" ? Object.getPrototypeOf(content) : undefined;
  if (prototype === undefined || (prototype !== null && Object.getPrototypeOf(prototype) !== null)) {
    throw new TypeError("it is not a Uint8Array, and not a plain object with the roots by name");
  }
  const text = JSON.stringify(content);
  const bytes = utf8(text);
  // Derive the client id from the JSON. Two instances that load the same template then produce the same update, so the
  // template appears only once when their documents are merged.
  const doc = new Doc({ client: crc32c(bytes) });
  writeContent(doc, JSON.parse(text) as Json);
  return doc.encode();
}

/** Returns an update with everything in a document's `update` and in its `row`. */
export function merged(update: Uint8Array, row: Uint8Array): Uint8Array {
  if (hasAllOf(update, row)) return update;
  // Load the row first, and merge the update into it. An outdated update may still contain content that was deleted
  // since, and this order keeps that content out of the row.
  const doc = copyOf(row);
  doc.apply(update);
  return encodeWhole(doc);
}

/** Whether a row has everything that the document had when it was unloaded. If not, the application has replaced it. */
export function continues(row: Uint8Array, remains: Remains): boolean {
  const [old, ids] = [idsOf(remains.doc), idsIn(row)];
  const hasInsertions = covers(ids, { structs: old.structs, deletes: new Map() });
  // Unloading marked all content as deleted, so we cannot compare the deletions one by one. Compare their number
  // instead: a row that was saved before some deletion has fewer deleted units.
  return hasInsertions && deletedUnits(ids, old) >= remains.deletedUnits;
}

/**
 * Returns a document that shows the content of a replaced row, and in which all former content is marked as deleted. A
 * client that returns with the former content therefore deletes it, instead of merging it back.
 * @param client - An id with which no client has written into the document.
 */
export function replacement(row: Uint8Array, remains: Remains, client: number): Uint8Array {
  const doc = new Doc({ client, cleansUp: false, pendingBytes: Number.MAX_SAFE_INTEGER });
  doc.apply(remains.doc.encode());
  doc.apply(row);
  // If the row is an earlier state of the same document, its content has just been deleted along with the rest. Yjs
  // cannot undo a deletion, so that content is inserted again under new ids.
  revert(doc, copyOf(row));
  return doc.encode();
}

/** Whether a row shares no history with an earlier one: both have content, but no Yjs client has written into both. */
export function isUnrelated(row: Uint8Array, earlier: Uint8Array): boolean {
  const [now, before] = [idsIn(row).structs, idsIn(earlier).structs];
  return now.size > 0 && before.size > 0 && ![...before.keys()].some((client) => now.has(client));
}
