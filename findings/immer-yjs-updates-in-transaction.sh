#!/bin/sh
# Software:  immer-yjs 1.2.0, immer 10.1.1, yjs 13.6.33 (npm)
# Expected:  `update` changes the Yjs types as `produce` of immer changes a state (README). A Yjs transaction only groups
#            changes into one event, so the result of several updates is the same inside and outside of one.
# Seen:      Inside `doc.transact` two increments add 1. Pushing a and then b to an empty list gives b, a. There is
#            one peer, and no error.
# Cause:     The snapshot is renewed by an observer, which runs after the outermost transaction. Each update computes its
#            patches from the old snapshot, and they are applied to the changed document.
# Hurts:     Code that wraps actions in a transaction, to give them an origin or one step of undo, loses updates and
#            reverses the order of appended items.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund immer-yjs@1.2.0 immer@10.1.1 yjs@13.6.33

cat >try.mjs <<'END'
import { bind } from "immer-yjs";
import * as Y from "yjs";

function edit(name, wrap) {
  const doc = new Y.Doc();
  const { update } = bind(doc.getMap("state"));
  update((state) => void Object.assign(state, { count: 0, tasks: [] }));
  const add = (task) =>
    update((state) => {
      state.count++;
      state.tasks.push(task);
    });
  wrap(doc, () => ["a", "b"].forEach(add));
  const { count, tasks } = doc.getMap("state").toJSON();
  console.log(name, `count ${count}, tasks ${tasks}`);
  return `${count} ${tasks}`;
}

const plain = edit("without a transaction:", (doc, run) => run());
const grouped = edit("in one transaction:   ", (doc, run) => doc.transact(run));
process.exit(plain === "2 a,b" && grouped === "1 b,a" ? 0 : 1);
END
timeout 30 node try.mjs
