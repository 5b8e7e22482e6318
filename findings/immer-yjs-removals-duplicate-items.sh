#!/bin/sh
# Software:  immer-yjs 1.2.0, immer 10.1.1, yjs 13.6.33 (npm)
# Expected:  `update` takes any operation of immer and applies it to the Yjs types (README). If two peers each remove one
#            item of a list concurrently, both items are gone after the merge, as with Y.Array itself.
# Seen:      From a, b, c, d one peer removes a and the other removes b. Both end with five items: c and d are there
#            twice, and b is back.
# Cause:     immer describes a removal as a replacement of each later index. The binding turns each replacement into a
#            deletion and an insertion, and the insertions of both peers survive.
# Hurts:     Two users that tick off tasks of one list at the same time duplicate the rest of it.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund immer-yjs@1.2.0 immer@10.1.1 yjs@13.6.33

cat >try.mjs <<'END'
import { bind } from "immer-yjs";
import * as Y from "yjs";

function merge(name, remove) {
  const docs = [new Y.Doc(), new Y.Doc()];
  const send = (from, to) => Y.applyUpdate(docs[to], Y.encodeStateAsUpdate(docs[from]));
  docs[0].getArray("tasks").push(["a", "b", "c", "d"]);
  send(0, 1);
  docs.forEach((doc, index) => remove(doc.getArray("tasks"), index));
  send(0, 1);
  send(1, 0);
  const lists = docs.map((doc) => doc.getArray("tasks").toArray());
  console.log(name, lists.join(" and "));
  return lists.map((list) => list.sort()).join(" ");
}

const direct = merge("Y.Array:  ", (array, index) => array.delete(index));
const bound = merge("immer-yjs:", (array, index) => bind(array).update((list) => void list.splice(index, 1)));
process.exit(direct === "c,d c,d" && bound === "b,c,c,d,d b,c,c,d,d" ? 0 : 1);
END
timeout 30 node try.mjs
