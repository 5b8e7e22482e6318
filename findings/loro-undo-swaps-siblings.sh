#!/bin/sh
# Software:  loro-crdt 1.20.0 (npm)
# Expected:  `revertTo` reverts a document to the given version (API documentation), and undo restores the state before
#            the last edit. The children of a tree node are ordered.
# Seen:      Two peers each append a node to a tree and sync: a, b. One of them deletes a. Both undo and `revertTo`
#            then give b, a. If the nodes were appended one after the other, both give a, b.
# Cause:     Concurrent appends have the same fractional index, so the index cannot restore their order.
# Hurts:     In an outline or a list of layers, deleting an item and undoing that changes the order for all users. A
#            restored version differs from the saved one.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund loro-crdt@1.20.0

cat >try.mjs <<'END'
import { LoroDoc, UndoManager } from "loro-crdt";

const order = (doc) => doc.getTree("tree").roots().map((node) => node.data.get("name")).join("");

function restore(concurrent) {
  const [ann, bob] = [new LoroDoc(), new LoroDoc()];
  ann.setPeerId("1");
  bob.setPeerId("2");
  const first = ann.getTree("tree").createNode();
  first.data.set("name", "a");
  if (!concurrent) bob.import(ann.export({ mode: "update" }));
  bob.getTree("tree").createNode().data.set("name", "b");
  ann.import(bob.export({ mode: "update" }));

  const [before, version] = [order(ann), ann.frontiers()];
  const indexes = ann.getTree("tree").roots().map((node) => node.fractionalIndex());
  const history = new UndoManager(ann, { mergeInterval: 0 });
  ann.getTree("tree").delete(first.id);
  ann.commit();
  const copy = ann.fork();
  copy.revertTo(version);
  history.undo();
  console.log(JSON.stringify({ concurrent, indexes, before, undone: order(ann), reverted: order(copy) }));
  return [before, order(ann), order(copy)];
}

process.exit(`${restore(false)} | ${restore(true)}` === "ab,ab,ab | ab,ba,ba" ? 0 : 1);
END
timeout 60 node try.mjs
