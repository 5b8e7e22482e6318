#!/bin/sh
# Software:  vectorclock 0.0.0 (npm)
# Expected:  The read repair in the README (sort the answers with `descSort`, take the first, add those concurrent
#            with it) returns the newest value and all values concurrent with it.
# Seen:      Three replicas answer: x=1, y=5 written concurrently, and x=2 written after x=1. The repair returns x=1
#            and y=5, and drops x=2. In other orders of the same answers it is right.
# Cause:     Vector clocks are only partially ordered. `sort` compares neighbours, finds both pairs concurrent, and
#            never compares x=1 with x=2.
# Hurts:     An acknowledged write is undone, depending on the order in which replicas answer.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund vectorclock@0.0.0

cat >try.cjs <<'END'
const VClock = require("vectorclock");

const first = { value: "x=1", clock: { a: 1 } };
const later = { value: "x=2", clock: { a: 2 } };
const concurrent = { value: "y=5", clock: { b: 1 } };

function readRepair(answers) {
  const [newest, ...others] = answers.toSorted(VClock.descSort);
  const conflicting = others.filter(
    (answer) => VClock.isConcurrent(answer, newest) && !VClock.isIdentical(answer, newest),
  );
  return [newest, ...conflicting].map(({ value }) => value);
}
const seen = [
  [first, concurrent, later],
  [later, concurrent, first],
].map((answers) => ({ answers: answers.map(({ value }) => value), repaired: readRepair(answers) }));
console.log(seen);
process.exit(!seen[0].repaired.includes("x=2") && seen[1].repaired.includes("x=2") ? 0 : 1);
END
node try.cjs
