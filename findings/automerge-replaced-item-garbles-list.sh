#!/bin/sh
# Software:  @automerge/automerge 3.5.0 (npm)
# Expected:  Peers that have the same changes show the same document, with list items in the same order (documentation,
#            "Conflicts" and "Merge Rules").
# Seen:      A list holds "milk". Ann replaces it with "oat milk". Bob concurrently appends "bread" and removes "milk".
#            After a complete sync their heads are equal. Bob has "oat milk", "bread", but Ann has "", "breadoat milk".
#            With numbers, Ann has the two items in reverse order. Saving and loading gives her Bob's list.
# Cause:     The stored operations are right. The patches that update Ann's JavaScript object have wrong indexes.
# Hurts:     A user sees text that nobody wrote, until the document is loaded again. Her edits by index reach other items
#            than she sees, and these edits last: Ann removes the 3 that she sees first, and Bob loses the 2.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @automerge/automerge@3.5.0

cat >try.mjs <<'END'
import * as A from "@automerge/automerge";

function sync(docs) {
  const states = [A.initSyncState(), A.initSyncState()];
  for (let turn = 0; turn < 10; turn++) {
    const [from, to] = turn % 2 ? [1, 0] : [0, 1];
    let message;
    [states[from], message] = A.generateSyncMessage(docs[from], states[from]);
    if (message) [docs[to], states[to]] = A.receiveSyncMessage(docs[to], states[to], message);
  }
  return docs;
}

function edit(first, replacement, appended) {
  const saved = A.save(A.from({ list: [first] }));
  const [ann, bob] = sync([
    A.change(A.load(saved), (doc) => void (doc.list[0] = replacement)),
    A.change(A.load(saved), (doc) => {
      doc.list.push(appended);
      doc.list.splice(0, 1);
    }),
  ]);
  const sameHeads = `${A.getHeads(ann)}` === `${A.getHeads(bob)}`;
  const reloaded = A.load(A.save(ann));
  console.log(JSON.stringify({ sameHeads, ann: ann.list, bob: bob.list, annReloaded: reloaded.list }));
  return { ann, bob, seen: [sameHeads, ann.list, bob.list, reloaded.list].join(" | ") };
}

const words = edit("milk", "oat milk", "bread");
const numbers = edit(1, 2, 3);
const removal = A.change(numbers.ann, (doc) => void doc.list.splice(numbers.ann.list.indexOf(3), 1));
const [, bob] = sync([removal, numbers.bob]);
console.log("Ann removes the 3, and Bob has", JSON.stringify(bob.list));

const garbled = words.seen === "true | ,breadoat milk | oat milk,bread | oat milk,bread";
const reversed = numbers.seen === "true | 3,2 | 2,3 | 2,3";
process.exit(garbled && reversed && `${bob.list}` === "3" ? 0 : 1);
END
timeout 60 node try.mjs
