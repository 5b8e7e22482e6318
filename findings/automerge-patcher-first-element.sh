#!/bin/sh
# Software:  @onsetsoftware/automerge-patcher 0.13.0, @automerge/automerge 2.2.9 (npm)
# Expected:  `patch` applies a patch of Automerge to a document or to a plain object, and the patches of `unpatchAll`
#            undo a change (README).
# Seen:      Both work for an assignment to the second or third element of a list. For the first element both do
#            nothing, without an error.
# Cause:     The value is assigned only if the last part of the path is truthy, and the index 0 is not.
# Hurts:     Undo leaves the first entry of each list changed, and a copy that follows the document by patches keeps an
#            old value there.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @onsetsoftware/automerge-patcher@0.13.0 @automerge/automerge@2.2.9

cat >try.mjs <<'END'
import { change, from } from "@automerge/automerge";
import { patch, unpatchAll } from "@onsetsoftware/automerge-patcher";

const seen = [0, 1, 2].map((index) => {
  const copy = { prices: [10, 20, 30] };
  let undo;
  function patchCallback(patches, { before }) {
    for (const each of patches) patch(copy, each);
    undo = unpatchAll(before, patches);
  }
  const changed = change(from({ prices: [10, 20, 30] }), { patchCallback }, (doc) => void (doc.prices[index] = 99));
  const undone = change(changed, (doc) => undo.forEach((each) => patch(doc, each)));
  console.log(`prices[${index}] = 99: document ${changed.prices}; copy ${copy.prices}; after undo ${undone.prices}`);
  return `${copy.prices[index]}/${undone.prices[index]}`;
});
process.exit(seen.join() === "10/99,99/20,99/30" ? 0 : 1);
END
node try.mjs
