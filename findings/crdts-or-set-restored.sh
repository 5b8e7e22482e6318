#!/bin/sh
# Software:  crdts 0.2.0 (npm, of OrbitDB)
# Expected:  `ORSet.from(JSON)` gives the set back that `toJSON()` wrote. Removals work on it, and it converges with
#            the other replicas: the definition of an observed-remove set.
# Seen:      On a restored set `remove` does nothing, without an error, and removals that arrive from other replicas
#            by `merge` have no effect either. The replicas differ for good.
# Cause:     The index of values is not filled when the set is created from a list.
# Hurts:     After a restart, or on each node that got its state over the network, removed members come back.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund crdts@0.2.0

cat >try.mjs <<'END'
import { ORSet } from "crdts";

const original = new ORSet();
original.add("alice", 1);
original.add("bob", 2);
const restored = ORSet.from(JSON.parse(JSON.stringify(original)));

restored.remove("alice");
console.log("restored set after remove(alice):", restored.toArray());
original.remove("alice");
console.log("original set after remove(alice):", original.toArray());
restored.merge(original);
original.merge(restored);
console.log("after merging both ways: restored", restored.toArray(), "original", original.toArray());
process.exit(restored.has("alice") && !original.has("alice") ? 0 : 1);
END
node try.mjs
