#!/bin/sh
# Software:  loro-mirror 1.2.1, loro-crdt 1.20.0 (npm)
# Expected:  After `setState` the Loro document has the tree that the updater built. A new node may omit its `id`
#            (README).
# Seen:      One update creates a folder and moves an existing file into it. In the document the folder is empty and
#            the file is still at the top, while the local state shows it in the folder. No error is raised. The
#            same steps in two updates put the file in the folder.
# Cause:     The new parent has no `id` when the states are compared, so the move is recorded with the root as its
#            target.
# Hurts:     A command such as "group the selection" does not reach other peers or the stored document.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund loro-mirror@1.2.1 loro-crdt@1.20.0

cat >try.mjs <<'END'
import { LoroDoc } from "loro-crdt";
import { Mirror, schema } from "loro-mirror";

const treeSchema = schema({ tree: schema.LoroTree(schema.LoroMap({ name: schema.String() })) });
const node = (name) => ({ data: { name }, children: [] });
const show = (nodes) => nodes.map(({ data, children }) => `${data.name}(${show(children)})`).join(" ");
const addFolder = (state) => state.tree.push(node("folder"));
const moveFile = (state) => state.tree[1].children.push(state.tree.shift());

function run(name, updates) {
  const doc = new LoroDoc();
  const mirror = new Mirror({ doc, schema: treeSchema });
  mirror.setState({ tree: [node("file")] });
  for (const steps of updates) mirror.setState((state) => steps.forEach((step) => step(state)));
  const copy = LoroDoc.fromSnapshot(doc.export({ mode: "snapshot" }));
  const peer = new Mirror({ doc: copy, schema: treeSchema });
  const seen = { local: show(mirror.getState().tree), peer: show(peer.getState().tree) };
  console.log(name, seen);
  return seen;
}

const apart = run("in two updates:", [[addFolder], [moveFile]]);
const together = run("in one update: ", [[addFolder, moveFile]]);
const wanted = "folder(file())";
process.exit(apart.peer === wanted && together.local === wanted && together.peer === "folder() file()" ? 0 : 1);
END
timeout 60 node try.mjs
