#!/bin/sh
# Software:  borsh 2.0.0 (npm), the JavaScript implementation of Borsh by NEAR
# Expected:  Borsh is made for hashing, so a value has one encoding: its specification sorts the entries of a HashMap by
#            key, and the elements of a HashSet. The README maps `Map` and `Set` to these types.
# Seen:      Entries are written in the order of their insertion. Equal maps, and equal sets, have different bytes.
# Hurts:     Two replicas with the same state compute different hashes if they applied their updates in different
#            orders. The hash also differs from that of an implementation that sorts.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts borsh@2.0.0

cat >try.mjs <<'END'
import { serialize } from "borsh";

const hex = (schema, value) => Buffer.from(serialize(schema, value)).toString("hex");
const map = { map: { key: "u8", value: "u8" } };
const seen = {
  ascendingMap: hex(map, new Map().set(1, 10).set(2, 11)),
  descendingMap: hex(map, new Map().set(2, 11).set(1, 10)),
  ascendingSet: hex({ set: "u8" }, new Set([1, 2])),
  descendingSet: hex({ set: "u8" }, new Set([2, 1])),
};
console.log(seen);
const described = "02000000010a020b,02000000020b010a,020000000102,020000000201";
process.exit(Object.values(seen).join() === described ? 0 : 1);
END
timeout 60 node try.mjs
