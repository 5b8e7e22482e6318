#!/bin/sh
# Software:  @automerge/prosemirror 0.2.0, @automerge/automerge 3.5.0 (npm). Its README calls it beta quality.
# Expected:  The binding stores the structure that the editor shows, and its default schema has lists.
# Seen:      Ann types three paragraphs and turns them into a list with `wrapInList`: every editor shows three items. If
#            she opens the document again before that command, she sees three items, but Bob and each editor that is
#            opened later see one item with three paragraphs.
# Cause:     A list item gets no block marker if its first paragraph has one, as the paragraphs of a loaded document do.
#            Without these markers, consecutive items are read as one.
# Hurts:     A list that is made from existing text is stored with a single bullet, while its author sees it intact.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @automerge/prosemirror@0.2.0 @automerge/automerge@3.5.0 \
  @automerge/automerge-repo@2.5.6 prosemirror-state@1.4.4 prosemirror-view@1.44.4 jsdom@24.1.3 prosemirror-schema-list@1.6.1

cat >try.mjs <<'END'
import { Repo } from "@automerge/automerge-repo";
import { init } from "@automerge/prosemirror";
import { JSDOM } from "jsdom";
import { wrapInList } from "prosemirror-schema-list";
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

function makeList(reopen) {
  const handle = new Repo().create({ text: "" });
  let ann = open(handle);
  type(ann, ["milk", "eggs", "tea"]);
  if (reopen) {
    ann.destroy();
    ann = open(handle);
  }
  const bob = open(handle);
  ann.dispatch(ann.state.tr.setSelection(TextSelection.create(ann.state.doc, 1, ann.state.doc.content.size - 1)));
  wrapInList(ann.state.schema.nodes.bullet_list)(ann.state, ann.dispatch);
  const docs = { ann: ann.state.doc, bob: bob.state.doc, later: open(handle).state.doc };
  for (const [name, doc] of Object.entries(docs)) console.log({ reopen }, name, `${doc}`);
  return Object.values(docs).map((doc) => doc.firstChild.childCount);
}

process.exit(`${makeList(false)} | ${makeList(true)}` === "3,3,3 | 3,1,1" ? 0 : 1);
END
timeout 60 node try.mjs
