#!/bin/sh
# Software:  trimerge 1.2.0 (npm), three-way merge of JSON. Its README calls it experimental.
# Expected:  A merge of arrays with keyed items returns each surviving item once, or reports a conflict.
# Seen:      If one side deletes an item and the other moves it, the result has `undefined` at the new position. If both
#            move it to different positions, the result has it twice, and the next merge throws "Duplicate array key".
# Cause:     The keys are merged like lines of text, in which a move is a deletion and an unrelated insertion.
# Hurts:     Two users who reorder the same list get a null or a duplicate in the stored document. After a duplicate,
#            concurrent edits of that list cannot be merged until it is repaired.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund trimerge@1.2.0

cat >try.mjs <<'END'
import { combineMergers, trimergeArrayCreator, trimergeEquality } from "trimerge";

const merger = combineMergers(trimergeEquality, trimergeArrayCreator((item) => item));

function merge(base, left, right) {
  let result;
  try {
    result = JSON.stringify(merger([...base], [...left], [...right]));
  } catch (error) {
    result = error.message;
  }
  console.log({ base, left, right, result });
  return result;
}

const deletedAndMoved = merge("abc", "bc", "bca");
const movedTwice = merge("abcd", "bcad", "bcda");
const next = merge("bcada", "xbcada", "bcaday");
const damaged = deletedAndMoved === '["b","c",null]' && movedTwice === '["b","c","a","d","a"]';
process.exit(damaged && next.startsWith("Duplicate array key") ? 0 : 1);
END
timeout 60 node try.mjs
