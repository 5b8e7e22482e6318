#!/bin/sh
# Software:  ywasm 0.28.0, the WebAssembly build of Yrs, with yjs 13.6.33 as the writer and the control (npm)
# Expected:  Updates of this format can be applied in any order, and a client that has all of them is up to date (Yjs
#            documentation, "Document Updates"). ywasm describes itself as an implementation of the Yjs CRDT.
# Seen:      One writer makes four insertions, which give "bdac". A reader gets the updates in the order 4, 1, 3, 2.
#            Yjs shows "bdac". ywasm shows "bac" and raises no error. In the original order it shows "bdac".
# Hurts:     Behind a transport that reorders messages, a server or client has received every edit and still lacks one.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund ywasm@0.28.0 yjs@13.6.33

cat >try.mjs <<'END'
import * as Y from "yjs";
import W from "ywasm";

const writer = new Y.Doc();
const updates = [];
writer.on("update", (update) => updates.push(update));
for (const [index, letter] of [[0, "a"], [0, "b"], [2, "c"], [1, "d"]]) writer.getText("text").insert(index, letter);

function read(library, doc, order) {
  const text = doc.getText("text");
  for (const number of order) library.applyUpdate(doc, updates[number - 1]);
  return text.toString();
}

const seen = {
  writer: writer.getText("text").toString(),
  yjsReordered: read(Y, new Y.Doc(), [4, 1, 3, 2]),
  ywasmInOrder: read(W, new W.YDoc({}), [1, 2, 3, 4]),
  ywasmReordered: read(W, new W.YDoc({}), [4, 1, 3, 2]),
};
console.log(seen);
process.exit(`${Object.values(seen)}` === "bdac,bdac,bdac,bac" ? 0 : 1);
END
timeout 60 node try.mjs
