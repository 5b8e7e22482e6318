/** The content of a change in the forms that need no Yjs. */

import { contentOf, Doc, DocumentError, type Json, textOf } from "@quorate/crdt/document";

/** Both are null for a document that is nested more than 500 levels deep. */
export interface ReadableContent {
  /** The roots that have content, by name. XML is ProseMirror's JSON, and a text a string. */
  readonly json: Readonly<Record<string, Json>> | null;
  /** The text of all roots, with a line for each block. */
  readonly text: string | null;
}

/** A copy that loses nothing of an update: neither deleted content, nor edits that wait for others. */
export function copyOf(update: Uint8Array): Doc {
  const doc = new Doc({
    client: 0,
    collects: false,
    cleansUp: false,
    pendingBytes: Number.MAX_SAFE_INTEGER,
  });
  doc.apply(update);
  return doc;
}

/** The forms are computed when they are read, from the update: the document may have changed by then. */
export function withContent<T extends { readonly update: Uint8Array }>(
  change: T,
): T & ReadableContent {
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
