#!/bin/sh
# Software:  @loro-dev/flock 4.5.1 (npm), a CRDT of keys and values
# Expected:  `putMvr` writes to a multi-value register, in which concurrent writes are all kept (README).
# Seen:      Ann and Bob concurrently write "red" and "blue", and both values are kept. Each then resolves the conflict
#            by writing their own value again, concurrently. After a sync only Bob's later write is left.
# Cause:     Each value is a key of its own, on which the last writer wins. A write deletes the keys of the values that it
#            replaces, and that deletion also beats a concurrent write of the same value with an earlier timestamp.
# Hurts:     A write is lost and no conflict is shown, in the data type that is chosen to prevent this.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @loro-dev/flock@4.5.1

cat >try.mjs <<'END'
import { Flock } from "@loro-dev/flock";

const [ann, bob] = [new Flock("ann"), new Flock("bob")];

function writeConcurrently(annValue, bobValue, nowMs) {
  ann.putMvr(["colour"], annValue, nowMs);
  bob.putMvr(["colour"], bobValue, nowMs + 1000);
  const [fromAnn, fromBob] = [ann.exportJson(), bob.exportJson()];
  ann.importJson(fromBob);
  bob.importJson(fromAnn);
  const values = [ann, bob].map((replica) => replica.getMvr(["colour"]).sort().join("+"));
  console.log(`Ann writes ${annValue}, Bob writes ${bobValue}; they read`, values);
  return `${values}`;
}

const first = writeConcurrently("red", "blue", Date.now());
const second = writeConcurrently("red", "blue", Date.now() + 5000);
process.exit(first === "blue+red,blue+red" && second === "blue,blue" ? 0 : 1);
END
timeout 60 node try.mjs
