#!/bin/sh
# Software:  yjs 13.6.33 (npm)
# Expected:  Updates can be applied in any order with the same result (Yjs documentation, "Document Updates").
# Seen:      One writer types "b" behind a bold "a", and deletes the "a". A reader that gets the deletion first shows "b"
#            without bold. It has deleted a format mark by itself, and its update takes the bold from the writer, too.
# Hurts:     A server that lets an update overtake an earlier one, such as after a reconnect, loses formatting for all.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund yjs@13.6.33

cat >try.mjs <<'END'
import * as Y from "yjs";

function isBoldAfter(order) {
  const [writer, reader] = [new Y.Doc(), new Y.Doc()];
  const updates = [];
  writer.on("update", (update) => updates.push(update));
  const texts = [writer.getText("text"), reader.getText("text")];
  texts[0].applyDelta([{ insert: "a", attributes: { bold: true } }, { insert: "." }]);
  texts[0].insert(1, "b", { bold: true });
  texts[0].delete(0, 1);
  for (const number of order) Y.applyUpdate(reader, updates[number - 1]);
  Y.applyUpdate(writer, Y.encodeStateAsUpdate(reader));
  return texts.map((text) => text.toDelta()[0].attributes?.bold === true);
}

const seen = JSON.stringify({ inOrder: isBoldAfter([1, 2, 3]), reordered: isBoldAfter([1, 3, 2]) });
console.log(seen);
if (seen !== '{"inOrder":[true,true],"reordered":[false,false]}') process.exit(1);
END
node try.mjs
