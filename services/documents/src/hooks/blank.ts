/**
 * Recognises blank documents. An editor such as Tiptap writes an empty paragraph as soon as it opens an empty page, so
 * a document can have a Yjs update although nobody has typed anything.
 */

import { DocumentError } from "@quorate/crdt/document";

import { withContent } from "./readable.ts";

/** The types of ProseMirror's nodes that show nothing unless they have content. */
const CONTAINERS: ReadonlySet<unknown> = new Set(["doc", "paragraph", "heading"]);

/** Whether a JSON value has nothing but white space and empty paragraphs. */
export function isBlank(value: unknown): boolean {
  if (typeof value === "string") return value.trim() === "";
  if (value === null || value === undefined) return true;
  if (typeof value !== "object") return false;
  if (!("type" in value)) return Object.values(value).every(isBlank);
  if (value.type === "text") return isBlank(Reflect.get(value, "text"));
  return CONTAINERS.has(value.type) && isBlank(Reflect.get(value, "content"));
}

/** Whether a Yjs update is valid, and its document is blank. */
export function isBlankUpdate(update: Uint8Array): boolean {
  try {
    const { json } = withContent({ update });
    return json !== null && isBlank(json);
  } catch (error) {
    if (error instanceof DocumentError) return false;
    throw error;
  }
}
