#!/bin/sh
# Software:  @loro-extended/change 5.4.2, loro-crdt 1.20.0 (npm)
# Expected:  One `change` can edit an item of a movable list and reorder the list; the README shows `find` with a
#            mutation, and `move`.
# Seen:      In the list a, b, c of plain objects, marking a as done and moving it to the end gives a (done), c,
#            a (open): b is gone. The same steps in two calls of `change` give b, c, a (done).
# Cause:     Drafts are kept by index and written back at the end of `change`. `move` does not adjust these indices,
#            although `insert` and `delete` do.
# Hurts:     A single user, without any concurrency, overwrites an unrelated item for all peers.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @loro-extended/change@5.4.2 loro-crdt@1.20.0

cat >try.mjs <<'END'
import { change, createTypedDoc, Shape } from "@loro-extended/change";

const task = Shape.plain.struct({ id: Shape.plain.string(), state: Shape.plain.string() });
const finish = (draft) => {
  draft.tasks.find(({ id }) => id === "a").state = "done";
};
const moveToEnd = (draft) => draft.tasks.move(0, 2);

function run(name, changes) {
  const doc = createTypedDoc(Shape.doc({ tasks: Shape.movableList(task) }));
  change(doc, (draft) => ["a", "b", "c"].forEach((id) => draft.tasks.push({ id, state: "open" })));
  for (const steps of changes) change(doc, (draft) => steps.forEach((step) => step(draft)));
  const tasks = doc.toJSON().tasks.map(({ id, state }) => `${id} ${state}`).join(", ");
  console.log(name, tasks);
  return tasks;
}

const apart = run("in two changes:", [[finish], [moveToEnd]]);
const together = run("in one change: ", [[finish, moveToEnd]]);
process.exit(apart === "b open, c open, a done" && together === "a done, c open, a open" ? 0 : 1);
END
timeout 60 node try.mjs
