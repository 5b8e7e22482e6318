/**
 * Computes updates from what the application has stored for a document. We call that the document's _row_, although it
 * may just as well be a file or an object in a bucket.
 */

import { Doc, type Json, writeContent } from "@quorate/crdt/document";
import { crc32c, utf8 } from "@quorate/kernel";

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
  // Derive the client id from the JSON, so that loading the same template twice gives the same update. A template is
  // loaded again if its unedited document was unloaded, or was lost in a failover. With another id, a browser that
  // still has the first copy would show the content twice.
  const doc = new Doc({ client: crc32c(bytes) });
  writeContent(doc, JSON.parse(text) as Json);
  return doc.encode();
}
