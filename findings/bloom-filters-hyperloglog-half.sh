#!/bin/sh
# Software:  bloom-filters 3.0.4 (npm)
# Expected:  HyperLogLog counts distinct elements with the error that `accuracy()` gives, here 1.6 %. Small numbers
#            are nearly exact, thanks to the correction for them in the paper that the README names.
# Seen:      1000 distinct elements are counted as about 500, and 100 as about 40. Large numbers are right.
# Cause:     A register stores the position of the first 1 from 0 instead of 1, so half of the registers in use look
#            unused to the correction.
# Hurts:     Tests with millions pass, and the number of active users or nodes is reported as half of what it is.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund bloom-filters@3.0.4

cat >try.cjs <<'END'
const { HyperLogLog } = require("bloom-filters");

const rows = [100, 1000, 2000, 100_000].map((elements) => {
  const sketch = new HyperLogLog(4096);
  for (let i = 0; i < elements; i++) sketch.update(`user ${i}`);
  return { elements, counted: Math.round(sketch.count()), "promised error": sketch.accuracy() };
});
console.table(rows);
const [hundred, thousand, , many] = rows.map(({ elements, counted }) => counted / elements);
process.exit(hundred < 0.6 && thousand < 0.6 && many > 0.9 ? 0 : 1);
END
node try.cjs
