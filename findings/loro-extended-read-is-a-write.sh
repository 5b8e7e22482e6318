#!/bin/sh
# Software:  @loro-extended/change 5.4.2, loro-crdt 1.20.0 (npm)
# Expected:  `find` inside `change` returns a draft of the item, and mutations of that draft are stored (README). A
#            draft that is only read changes nothing.
# Seen:      One peer only reads an item of a list of plain objects, while a second peer edits that item. After the
#            exchange a list holds the item twice, edited and unedited. In a movable list the edit is lost. Without
#            the read, both kinds of list hold the edited item once.
# Cause:     At the end of `change` each item that was handed out is written back, changed or not: as a deletion and
#            an insertion in a list, as an assignment in a movable list.
# Hurts:     A look-up duplicates items or undoes the edits of other users.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @loro-extended/change@5.4.2 loro-crdt@1.20.0

cat >try.mjs <<'END'
import { change, createTypedDoc, loro, Shape } from "@loro-extended/change";

const send = (from, to) => loro(to).doc.import(loro(from).doc.export({ mode: "update" }));

function run(kind, read) {
  const task = Shape.plain.struct({ id: Shape.plain.string(), state: Shape.plain.string() });
  const schema = Shape.doc({ tasks: Shape[kind](task) });
  const [editor, reader] = ["1", "2"].map((peer) => {
    const doc = createTypedDoc(schema);
    loro(doc).doc.setPeerId(peer);
    return doc;
  });
  change(editor, (draft) => draft.tasks.push({ id: "a", state: "open" }));
  send(editor, reader);

  change(editor, (draft) => {
    draft.tasks.find(({ id }) => id === "a").state = "done";
  });
  change(reader, (draft) => {
    if (read) draft.tasks.find(({ id }) => id === "a");
  });
  send(editor, reader);
  send(reader, editor);
  const { tasks } = editor.toJSON();
  console.log(kind, read ? "with the read:" : "without the read:", JSON.stringify(tasks));
  return tasks.map(({ state }) => state).join("+");
}

const seen = [run("list", false), run("movableList", false), run("list", true), run("movableList", true)];
process.exit(seen.join() === "done,done,done+open,open" ? 0 : 1);
END
timeout 60 node try.mjs
