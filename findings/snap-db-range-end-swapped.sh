#!/bin/sh
# Software:  snap-db 1.1.6 (npm), a key-value store with the API of LevelDB
# Expected:  In a query, `lt` excludes its bound and `lte` includes it (README).
# Seen:      Of the keys a, b and c, `lt: "b"` returns a and b, and `lte: "b"` returns only a. With `reverse` both are right.
# Cause:     The two comparisons that end an iteration are swapped.
# Hurts:     Adjacent half-open ranges overlap. A job that deletes the entries below a checkpoint deletes the checkpoint too.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund snap-db@1.1.6

cat >try.mjs <<'END'
import snap from "snap-db";

const db = new snap.SnapDB({ dir: "data", key: "string" });
await db.ready();
for (const key of "abc") await db.put(key, "value");

const seen = [];
for (const query of [{ lt: "b" }, { lte: "b" }, { lt: "b", reverse: true }, { lte: "b", reverse: true }]) {
  let keys = "";
  for await (const [key] of await db.queryIt(query)) keys += key;
  console.log(query, keys);
  seen.push(keys);
}
await db.close();
process.exit(`${seen}` === "ab,a,a,ba" ? 0 : 1);
END
timeout 60 node try.mjs
