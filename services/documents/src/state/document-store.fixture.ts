import { encode } from "@quorate/kernel";
import * as Y from "yjs";

import { commandCodec, type DocumentCommand, type DocumentResult } from "./commands.ts";
import { DocumentStore } from "./document-store.ts";

export const MINUTE_MS = 60_000;

/** Creates a store, and a Yjs editor for its document `a`. */
export function edited(store = new DocumentStore()) {
  const editor = new Y.Doc();
  let timeMs = MINUTE_MS;
  const apply = (command: DocumentCommand): DocumentResult => {
    return store.apply(encode(commandCodec, command), { timeMs });
  };
  const edit = { type: "edit", name: "a", schema: 0 } as const;
  return {
    store,
    editor,
    text: editor.getText("text"),
    apply,
    pass: (ms: number) => (timeMs += ms),
    /** Applies the editor's new edits to the store. */
    send: (isFirst: boolean = false) => {
      const known = store.documents.get("a")?.open().stateVector();
      return apply({ ...edit, isFirst, update: Y.encodeStateAsUpdate(editor, known) });
    },
  };
}
