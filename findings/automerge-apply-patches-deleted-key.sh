#!/bin/sh
# Software:  @automerge/automerge 3.5.0 (npm)
# Expected:  `applyPatches` applies the patches that `diff` returns, to a document or to a plain object.
# Seen:      It works for a change that adds a key to a map. For the reverse, which deletes the key, it throws
#            "RangeError: index is not a number for patch", in a document and in a plain object. The plain object
#            keeps the patches that came before the deletion.
# Cause:     The patch `del` is implemented for lists and text only. Pull request 1308 of Automerge concerns this.
# Hurts:     Undo by a reversed diff fails for each change that added a key. A copy that follows a document by patches
#            stops halfway at the first deleted key.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @automerge/automerge@3.5.0

cat >try.mjs <<'END'
import * as A from "@automerge/automerge";

const before = A.from({ count: 0, users: {} });
const after = A.change(A.clone(before), (doc) => {
  doc.count = 1;
  doc.users.ann = true;
});

function follow(from, to) {
  const patches = A.diff(after, A.getHeads(from), A.getHeads(to));
  const plain = A.toJS(from);
  const outcomes = [
    () => A.change(A.clone(from), (doc) => A.applyPatches(doc, patches)),
    () => A.applyPatches(plain, patches),
  ].map((apply) => {
    try {
      apply();
      return "applied";
    } catch (error) {
      return `${error}`;
    }
  });
  console.log(JSON.stringify({ patches, outcomes, plain }));
  return `${outcomes},${plain.count},${plain.users.ann}`;
}

const error = "RangeError: index is not a number for patch";
const seen = [follow(before, after), follow(after, before)];
process.exit(seen[0] === "applied,applied,1,true" && seen[1] === `${error},${error},0,true` ? 0 : 1);
END
timeout 60 node try.mjs
