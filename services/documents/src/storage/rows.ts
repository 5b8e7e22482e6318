/**
 * Computes updates from what the application has stored for a document. We call that the document's _row_, although it
 * may just as well be a file or an object in a bucket.
 */

import { covers, Doc, DocumentError, idsOf, type Json, writeContent } from "@quorate/crdt/document";
import { crc32c, utf8 } from "@quorate/kernel";

import { copyOf } from "../hooks/readable.ts";
import { encodeWhole, hasAllOf, idsIn } from "./known-ids.ts";

/**
 * Returns the result of the `load` hook, or the argument of `replace`, as an update, or undefined if it has no content.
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

/**
 * Whether a result of the `load` hook lacks some of a document's edits, or is damaged.
 * @throws Error like {@link rowOf}.
 */
export function isBehind(content: unknown, doc: Doc): boolean {
  const [row, ids] = [rowOf(content), idsOf(doc)];
  if (row === undefined) return ids.structs.size > 0;
  try {
    // JSON counts only if the document began as that template. Other JSON may be newer, and storing would overwrite it.
    if (row !== content && !covers(ids, idsIn(row))) return false;
    // A merged row need not name all that is deleted, such as text in a deleted paragraph. Only applying it tells.
    return !covers(idsIn(row), ids) && !covers(idsOf(copyOf(row)), ids);
  } catch (error) {
    if (error instanceof DocumentError) return true;
    throw error;
  }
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
