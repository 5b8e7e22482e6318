/** Gives the `change` hook a document's content as JSON and as text, so that the application needs no Yjs. */

import { contentOf, Doc, DocumentError, type Json, textOf } from "@quorate/crdt/document";

/** A document's content as JSON and as text. Both are null if the document is nested more than 500 levels deep. */
export interface ReadableContent {
  /**
   * The document's non-empty roots (top-level shared types), by name. XML is converted to ProseMirror's JSON, and text
   * to a string.
   */
  readonly json: Readonly<Record<string, Json>> | null;
  /** The text of all roots, with a line for each block. */
  readonly text: string | null;
}

/**
 * Loads an update into a document that discards nothing: neither deleted content, nor edits that wait for missing ones.
 */
export function copyOf(update: Uint8Array): Doc {
  const doc = new Doc({ client: 0, collects: false, cleansUp: false, pendingBytes: Number.MAX_SAFE_INTEGER });
  doc.apply(update);
  return doc;
}

/**
 * Adds the `json` and `text` properties to a change. They are computed only when they are read. The live document may
 * have changed by then, so they are computed from the change's own `update`.
 */
export function withContent<T extends { readonly update: Uint8Array }>(change: T): T & ReadableContent {
  let doc: Doc | undefined;
  const read = <Form>(form: (doc: Doc) => Form): Form | null => {
    doc ??= copyOf(change.update);
    try {
      return form(doc);
    } catch (error) {
      if (error instanceof DocumentError) return null;
      throw error;
    }
  };
  return {
    ...change,
    get json() {
      return read(contentOf);
    },
    get text() {
      return read(textOf);
    },
  };
}
