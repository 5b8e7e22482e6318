/**
 * A test page with two editors on one document: CodeMirror for plain text and ProseMirror for rich text. The URL's
 * query string selects the client library and the nodes to connect to.
 */

import { HocuspocusProvider } from "@hocuspocus/provider";
import { indexedDbDocumentStorage, SharedDocument, yjsReplica } from "@quorate/documents/client";
import { basicSetup, EditorView as CodeView } from "codemirror";
import { baseKeymap } from "prosemirror-commands";
import { keymap } from "prosemirror-keymap";
import { schema } from "prosemirror-schema-basic";
import { EditorState } from "prosemirror-state";
import { EditorView as ProseView } from "prosemirror-view";
import { yCollab } from "y-codemirror.next";
import { ySyncPlugin, yUndoPlugin } from "y-prosemirror";
import { WebsocketProvider } from "y-websocket";
import * as Y from "yjs";

const NAME = "notes";
const address = new URLSearchParams(location.search);
const endpoints = address.get("endpoints").split(",");
const doc = new Y.Doc();
const code = doc.getText("code");
const prose = doc.getXmlFragment("prose");

/** Connects the document. Returns the awareness states for the editors. */
function connect() {
  const url = `${endpoints[0].replace("http", "ws")}/documents`;
  switch (address.get("client")) {
    case "y-websocket":
      return new WebsocketProvider(url, NAME, doc).awareness;
    case "hocuspocus":
      return new HocuspocusProvider({ url, name: NAME, document: doc }).awareness;
    default: {
      const shared = { endpoints, name: NAME, doc: yjsReplica(Y, doc), storage: indexedDbDocumentStorage() };
      return new SharedDocument(shared).awareness;
    }
  }
}

const codeElement = document.querySelector("#code");
const proseElement = document.querySelector("#prose");
const binding = yCollab(code, connect(), { undoManager: new Y.UndoManager(code) });
const codeView = new CodeView({ parent: codeElement, extensions: [basicSetup, binding] });
const plugins = [ySyncPlugin(prose), yUndoPlugin(), keymap(baseKeymap)];
const proseView = new ProseView(proseElement, { state: EditorState.create({ schema, plugins }) });

/** What the editors show, for the test. */
Object.assign(globalThis, {
  shown: () => ({
    code: codeView.state.doc.toString(),
    prose: proseView.state.doc.textBetween(0, proseView.state.doc.content.size, "\n"),
    html: proseElement.querySelector(".ProseMirror").innerHTML,
  }),
});
