/**
 * Computes updates from what the application has stored for a document. We call that the document's _row_, although it
 * may just as well be a file or an object in a bucket.
 */

import { Doc, type Json, writeContent } from "@quorate/crdt/document";
import { crc32c, utf8 } from "@quorate/kernel";

import { copyOf } from "../hooks/readable.ts";
import { encodeWhole, hasAllOf } from "./known-ids.ts";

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

/** Returns an update with everything in a document's `update` and in its `row`. */
export function merged(update: Uint8Array, row: Uint8Array): Uint8Array {
  if (hasAllOf(update, row)) return update;
  // Load the row first, and merge the update into it. An outdated update may still contain content that was deleted
  // since, and this order keeps that content out of the row.
  const doc = copyOf(row);
  doc.apply(update);
  return encodeWhole(doc);
}
