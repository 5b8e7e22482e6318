#!/bin/sh
# Software:  @loro-dev/flock 4.5.1 (npm), a CRDT of keys and values
# Expected:  Parts of a key may be any finite numbers, and `scan` returns a range of keys in order (README).
# Seen:      The keys 1, 1.5, 2, 2.5, 3 are scanned as 1, 2, 3, 1.5, 2.5. The range from 1 to 3 omits 1.5 and 2.5, and
#            the range from 1.5 to 2.5 omits 2. `get` finds all five.
# Cause:     Integers of 32 bits sort before all other numbers, whatever their values.
# Hurts:     An item that is placed between two others by a fractional position appears at the end of the list, and range
#            queries over prices or scores silently miss rows.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @loro-dev/flock@4.5.1

cat >try.mjs <<'END'
import { Flock } from "@loro-dev/flock";

const positions = [1, 1.5, 2, 2.5, 3];
const store = new Flock("peer");
for (const position of positions) store.put(["tasks", position], `task at ${position}`);

const bound = (position) => ({ kind: "inclusive", key: ["tasks", position] });
const scan = (options) => store.scan(options).map((row) => row.key[1]).join(" ");
const seen = {
  found: positions.filter((position) => store.get(["tasks", position])).length,
  all: scan({ prefix: ["tasks"] }),
  "1 to 3": scan({ start: bound(1), end: bound(3) }),
  "1.5 to 2.5": scan({ start: bound(1.5), end: bound(2.5) }),
};
console.log(seen);
process.exit(`${Object.values(seen)}` === "5,1 2 3 1.5 2.5,1 2 3,1.5 2.5" ? 0 : 1);
END
timeout 60 node try.mjs
