#!/bin/sh
# Software:  zustand-middleware-yjs 1.3.1, zustand 4.5.7, yjs 13.6.33 (npm)
# Expected:  The state of a store is replicated to all peers (README). With one writer and no concurrent change each
#            peer has the list that was set.
# Seen:      The list a, b, c, d is set to a, b: the other peer has a, b, d, although the Yjs documents are equal. Set
#            to x, a, b, c (a new entry in front, the oldest dropped), it is wrong on both peers, and different.
# Cause:     The middleware compares the old list with the new one, and the indexes of the resulting changes do not
#            always allow for the insertions and deletions before them.
# Hurts:     Shared lists lose entries, double them or keep deleted ones after ordinary edits such as "remove all that
#            are done", without an error. Appending, and removing a single entry, work.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund zustand-middleware-yjs@1.3.1 zustand@4.5.7 yjs@13.6.33

cat >try.cjs <<'END'
const Y = require("yjs");
const { createStore } = require("zustand/vanilla");
const exported = require("zustand-middleware-yjs");
const shared = exported.default ?? exported;

function change(from, to) {
  const documents = [new Y.Doc(), new Y.Doc()];
  documents.forEach((document, i) => document.on("update", (update) => Y.applyUpdate(documents[1 - i], update)));
  const [writer, reader] = documents.map((document) =>
    createStore(shared(document, "state", (set) => ({ list: [], setList: (list) => set({ list }) }))),
  );
  writer.getState().setList([...from]);
  writer.getState().setList([...to]);
  const seen = [writer, reader].map((store) => store.getState().list.join(""));
  const stored = documents.map((document) => document.getMap("state").toJSON().list.join(""));
  console.log(`${from} set to ${to}: writer ${seen[0]}, reader ${seen[1]}, documents ${stored}`);
  return seen.join();
}
const seen = ["abcde", "acd", "ab", "xabc"].map((to) => change("abcd", to));
process.exit(seen.join(" ") === "abcde,abcde acd,acd ab,abd xabd,xadd" ? 0 : 1);
END
node try.cjs
