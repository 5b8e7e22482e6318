#!/bin/sh
# Software:  snap-db 1.1.6 (npm), a key-value store with a write-ahead log
# Expected:  The store is durable and has ACID transactions (README). A transaction without `endTx` has no effect after a
#            restart.
# Seen:      A key is written. A transaction overwrites it, and the store is closed before `endTx`. After the restart the
#            key has neither value. A plain `put` of another key then succeeds, and is gone after the next restart.
# Cause:     The replay removes the old value of a key before it has found the end of the transaction. The unfinished
#            transaction also stays in the log, so later writes count as its part.
# Hurts:     One interrupted transaction deletes committed records and discards later acknowledged writes.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund snap-db@1.1.6

cat >try.mjs <<'END'
import snap from "snap-db";

async function session(dir, use) {
  const db = new snap.SnapDB({ dir, key: "string" });
  await db.ready();
  const result = await use(db);
  await db.close();
  return result;
}

async function run(ending) {
  await session(ending, async (db) => {
    await db.put("earlier", "old");
    await db.startTx();
    await db.put("earlier", "new");
    if (ending === "finished") await db.endTx();
  });
  await session(ending, (db) => db.put("later", "kept"));
  const seen = await session(ending, async (db) => ({ earlier: await db.get("earlier"), later: await db.get("later") }));
  console.log(ending, seen);
  return seen;
}

const [finished, open] = [await run("finished"), await run("open")];
process.exit(finished.earlier === "new" && finished.later === "kept" && !open.earlier && !open.later ? 0 : 1);
END
timeout 60 node try.mjs
