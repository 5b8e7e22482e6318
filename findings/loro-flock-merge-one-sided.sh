#!/bin/sh
# Software:  @loro-dev/flock 4.5.1 (npm), a CRDT of keys and values
# Expected:  After `a.merge(b)` both replicas have the joined state (README, "Replication").
# Seen:      Only `a` has it. `b` lacks the key of `a`, and `checkConsistency` is false until `b.merge(a)` is called too.
# Cause:     `merge` imports in one direction.
# Hurts:     Code that follows the README and merges once leaves one replica without the writes of the other.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @loro-dev/flock@4.5.1

cat >try.mjs <<'END'
import { Flock } from "@loro-dev/flock";

const [a, b] = [new Flock("a"), new Flock("b")];
a.put(["x"], 1);
b.put(["y"], 2);

function show(step) {
  const [inA, inB] = [a, b].map((replica) => replica.scan().map((row) => row.key).join(""));
  const seen = { inA, inB, consistent: Flock.checkConsistency(a, b) };
  console.log(step, seen);
  return `${Object.values(seen)}`;
}

a.merge(b);
const once = show("a.merge(b)");
b.merge(a);
const twice = show("b.merge(a)");
process.exit(once === "xy,y,false" && twice === "xy,xy,true" ? 0 : 1);
END
timeout 60 node try.mjs
