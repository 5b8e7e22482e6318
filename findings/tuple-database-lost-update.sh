#!/bin/sh
# Software:  tuple-database 2.2.4, level 8.0.1 (npm), an embedded database with transactions
# Expected:  Of two concurrent transactions that read and write the same key, one fails with `ReadWriteConflictError`
#            (README), so every committed increment counts.
# Seen:      If the second transaction reads before the first calls `commit`, it fails. If it reads while that `commit`
#            is pending, it can read the old value and commit too: two increments give 1.
# Cause:     A commit is checked against reads that are registered already, and only then written to the asynchronous
#            storage. A read during that write conflicts with nothing.
# Hurts:     Counters, balances and indexes lose updates on LevelDB, although every transaction reports success.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund tuple-database@2.2.4 level@8.0.1

cat >try.mjs <<'END'
import { Level } from "level";
import tuples from "tuple-database";
import { LevelTupleStorage } from "tuple-database/storage/LevelTupleStorage.js";

const storage = new LevelTupleStorage(new Level("data"));
const db = new tuples.AsyncTupleDatabaseClient(new tuples.AsyncTupleDatabase(storage));
const increment = async (tx, key) => void tx.set(key, ((await tx.get(key)) ?? 0) + 1);

async function countLost(moment) {
  let lost = 0;
  for (let round = 0; round < 200; round++) {
    const [key, first, second] = [[moment, round], db.transact(), db.transact()];
    await increment(first, key);
    if (moment === "before") await increment(second, key);
    const pending = first.commit();
    if (moment === "during") await increment(second, key);
    await pending;
    const commits = await second.commit().then(() => 2, () => 1);
    if ((await db.get(key)) < commits) lost++;
  }
  console.log(`second read ${moment} the first commit: ${lost} of 200 rounds lose a committed increment`);
  return lost;
}

process.exit((await countLost("before")) === 0 && (await countLost("during")) > 0 ? 0 : 1);
END
timeout 60 node try.mjs
