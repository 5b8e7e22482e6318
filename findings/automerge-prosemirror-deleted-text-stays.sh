#!/bin/sh
# Software:  @automerge/prosemirror 0.2.0, @automerge/automerge 3.5.0 (npm). Its README calls it beta quality.
# Expected:  All editors of one Automerge document show the same text.
# Seen:      Ann deletes a selection that spans paragraphs. Bob's open editor keeps the last selected character for each
#            paragraph break in the selection: she has "pay 5", he has "pay 05" after one break and "pay 905" after two.
#            An editor that is opened afterwards shows her text.
# Cause:     The length of a deletion in Automerge is used as its length in ProseMirror. A paragraph break takes one
#            position in Automerge and two in ProseMirror.
# Hurts:     After an everyday edit, other users read text that is not in the document, without an error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @automerge/prosemirror@0.2.0 @automerge/automerge@3.5.0 \
  @automerge/automerge-repo@2.5.6 prosemirror-state@1.4.4 prosemirror-view@1.44.4 jsdom@24.1.3

cat >try.mjs <<'END'
import { Repo } from "@automerge/automerge-repo";
import { init } from "@automerge/prosemirror";
import { JSDOM } from "jsdom";
import { EditorState, TextSelection } from "prosemirror-state";
import { EditorView } from "prosemirror-view";

globalThis.window = new JSDOM("", { pretendToBeVisual: true }).window;
globalThis.document = window.document;

function open(handle) {
  const { pmDoc, plugin } = init(handle, ["text"]);
  return new EditorView(document.body, { state: EditorState.create({ doc: pmDoc, plugins: [plugin] }) });
}

function type(view, lines) {
  for (const [index, line] of lines.entries()) {
    if (index > 0) view.dispatch(view.state.tr.split(view.state.selection.from));
    view.dispatch(view.state.tr.insertText(line));
  }
}

function deleteMiddle(lines) {
  const handle = new Repo().create({ text: "" });
  const ann = open(handle);
  type(ann, lines);
  const bob = open(handle);
  const middle = TextSelection.create(ann.state.doc, 1 + "pay ".length, ann.state.doc.content.size - 2);
  ann.dispatch(ann.state.tr.setSelection(middle).deleteSelection());
  const [annSees, bobSees, reopened] = [ann, bob, open(handle)].map((view) => view.state.doc.textContent);
  console.log(JSON.stringify({ lines, annSees, bobSees, reopened }));
  return [annSees, bobSees, reopened].join();
}

const seen = [["pay about 905"], ["pay about", "905"], ["pay about", "or over", "905"]].map(deleteMiddle);
process.exit(seen.join(" | ") === "pay 5,pay 5,pay 5 | pay 5,pay 05,pay 5 | pay 5,pay 905,pay 5" ? 0 : 1);
END
timeout 60 node try.mjs
