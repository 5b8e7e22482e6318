#!/bin/sh
# Software:  yjs-orderedtree 1.0.1-beta.3, yjs 13.6.33 (npm)
# Expected:  Concurrent insertions, deletions and moves merge into a tree: the package is a tree CRDT for Yjs (README).
# Seen:      One user deletes a folder while another creates a file in it. The merge raises a TypeError on both sides.
#            So does each later `createNode`, and `new YTree` on a fresh copy of the document.
# Cause:     A deletion removes the entry of the folder, and the calculation of the tree needs a parent for each node.
# Hurts:     The merged state is stored and replicated, so the tree cannot be opened until its Y.Map is repaired by hand.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund yjs-orderedtree@1.0.1-beta.3 yjs@13.6.33

cat >try.mjs <<'END'
import * as Y from "yjs";
import { YTree } from "yjs-orderedtree";

const send = (from, to) => Y.applyUpdate(to, Y.encodeStateAsUpdate(from));
function raises(step, action) {
  try {
    action();
    console.log(`${step}: works`);
    return false;
  } catch (error) {
    console.log(`${step}: ${error}`);
    return error instanceof TypeError;
  }
}
const [a, b, fresh] = [new Y.Doc(), new Y.Doc(), new Y.Doc()];
const treeA = new YTree(a.getMap("files"));
treeA.createNode("root", "folder", "Drafts");
send(a, b);
const treeB = new YTree(b.getMap("files"));
treeA.deleteNodeAndDescendants("folder");
treeB.createNode("folder", "file", "Letter");
const raised = [
  raises("merge at B", () => send(a, b)),
  raises("merge at A", () => send(b, a)),
  raises("new node below the root", () => treeA.createNode("root", "other", "Notes")),
];
send(a, fresh);
raised.push(raises("opening a fresh copy", () => new YTree(fresh.getMap("files"))));
process.exit(raised.every(Boolean) ? 0 : 1);
END
timeout 60 node try.mjs
