#!/bin/sh
# Software:  @automerge/automerge 3.5.0 (npm)
# Expected:  Of concurrent values for one key, any two peers with the same changes choose the same one (documentation of
#            `getConflicts`, and "Conflicts").
# Seen:      Two peers concurrently create a counter under one key, with 10 and with 20. After a merge both show 20. One
#            of them adds 1 and then shows 11, the losing counter. The other has the same heads and shows 21. Saving and
#            loading turns the 11 into 21.
# Hurts:     Applications create a counter at its first use, so two offline users both do. An increment then makes the
#            count jump, here downwards, and its author sees another number than the other peer.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @automerge/automerge@3.5.0

cat >try.mjs <<'END'
import * as A from "@automerge/automerge";

const create = (actor, start) => A.change(A.init({ actor }), (doc) => void (doc.votes = new A.Counter(start)));
const receive = (doc, other) => A.applyChanges(doc, A.getAllChanges(other))[0];

let ann = create("aa", 10);
let bob = create("bb", 20);
ann = receive(ann, bob);
bob = receive(bob, ann);
const merged = [ann.votes.value, bob.votes.value];

ann = A.change(ann, (doc) => void doc.votes.increment(1));
bob = receive(bob, ann);
const incremented = [ann.votes.value, bob.votes.value];
const sameHeads = `${A.getHeads(ann)}` === `${A.getHeads(bob)}`;
const reloaded = A.load(A.save(ann)).votes.value;

console.log({ merged, incremented, sameHeads, reloaded });
process.exit(`${merged}` === "20,20" && `${incremented}` === "11,21" && sameHeads && reloaded === 21 ? 0 : 1);
END
timeout 60 node try.mjs
