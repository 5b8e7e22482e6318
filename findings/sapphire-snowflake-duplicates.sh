#!/bin/sh
# Software:  @sapphire/snowflake 3.5.5, flake-idgen 1.4.0 (npm)
# Expected:  `generate()` returns a unique id each time (README). When the 4096 ids of a millisecond are used up, a
#            generator waits for the next one, as Twitter's original does, or reports it, as flake-idgen does.
# Seen:      The counter starts again within the same millisecond: ids are issued twice. A plain loop over 1,000,000
#            records gives tens of thousands of duplicates on an ordinary machine.
# Hurts:     Bulk imports overwrite rows or fail on the primary key, on fast machines only.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @sapphire/snowflake@3.5.5 flake-idgen@1.4.0

cat >try.cjs <<'END'
const { Snowflake } = require("@sapphire/snowflake");
const FlakeId = require("flake-idgen");

const duplicates = (count, next) => count - new Set(Array.from({ length: count }, next)).size;
const snowflake = new Snowflake(new Date("2020-01-01"));
console.log("duplicates in a loop of 1,000,000:", duplicates(1e6, () => snowflake.generate()));

// The same on any machine: the clock stands still, as it does for a fast loop.
const now = Date.now();
Date.now = () => now;
const repeated = duplicates(5000, () => snowflake.generate());
console.log("duplicates among 5000 within one millisecond:", repeated);
let reported;
try {
  const flake = new FlakeId();
  duplicates(5000, () => flake.next().toString("hex"));
} catch (error) {
  reported = error.message;
}
console.log("flake-idgen:", reported);
process.exit(repeated === 5000 - 4096 && reported !== undefined ? 0 : 1);
END
node try.cjs
