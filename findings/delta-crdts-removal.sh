#!/bin/sh
# Software:  delta-crdts 0.10.3 (npm, of the IPFS project)
# Expected:  Each change returns a delta; replicas that apply all deltas, in order, have equal values (README, and the
#            paper that it refers to).
# Seen:      For the set `aworset` and the flag `ewflag` the delta of a removal has no effect on other replicas: the
#            element stays there. On the replica that removed it, it is gone. Only the exchange of complete states
#            repairs that. `rworset` and `dwflag` are right.
# Cause:     The delta names the removed dot with one argument where the context expects two.
# Hurts:     Members, permissions and shapes that were deleted stay on all other nodes, while tests with one replica
#            pass.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts delta-crdts@0.10.3

cat >try.cjs <<'END'
const CRDT = require("delta-crdts");

const changes = {
  aworset: [(set) => set.add("ann"), (set) => set.remove("ann")],
  rworset: [(set) => set.add("ann"), (set) => set.remove("ann")],
  ewflag: [(flag) => flag.enable(), (flag) => flag.disable()],
  dwflag: [(flag) => flag.enable(), (flag) => flag.disable()],
};
const rows = Object.entries(changes).map(([type, steps]) => {
  const [first, second] = ["first", "second"].map((id) => CRDT(type)(id));
  for (const step of steps) second.apply(step(first));
  const value = (replica) => JSON.stringify([replica.value()].flatMap((v) => (v instanceof Set ? [...v] : v)));
  return { type, "replica that removed": value(first), "replica that applied the deltas": value(second) };
});
console.table(rows);
const different = rows.filter((row) => row["replica that removed"] !== row["replica that applied the deltas"]);
process.exit(different.map(({ type }) => type).join() === "aworset,ewflag" ? 0 : 1);
END
node try.cjs
