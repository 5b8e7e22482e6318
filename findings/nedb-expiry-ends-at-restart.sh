#!/bin/sh
# Software:  @seald-io/nedb 4.1.2 (npm), an embedded database with an append-only log
# Expected:  `ensureIndexAsync` resolves when the index is on disk, and an index with `expireAfterSeconds` removes old
#            documents (README).
# Seen:      After a restart the index exists and still enforces `unique`, but an expired document is returned. Another call
#            of `ensureIndexAsync` with the same options does not change this.
# Cause:     Loading restores the index without its expiry, and `ensureIndexAsync` returns early for an existing index.
# Hurts:     Leases and cache entries expire in the first run of a program, and never in later runs.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @seald-io/nedb@4.1.2

cat >try.mjs <<'END'
import Datastore from "@seald-io/nedb";

async function run(name) {
  const db = new Datastore({ filename: "leases.db" });
  await db.loadDatabaseAsync();
  await db.ensureIndexAsync({ fieldName: "renewed", expireAfterSeconds: 60, unique: true });
  const renewed = new Date(Date.now() - 3_600_000);
  await db.insertAsync({ renewed });
  const unique = await db.insertAsync({ renewed }).then(() => false, () => true);
  const expiredFound = (await db.findAsync({})).length;
  console.log(name, { unique, expiredFound });
  return unique && expiredFound;
}

process.exit((await run("first run")) === 0 && (await run("second run")) === 1 ? 0 : 1);
END
timeout 60 node try.mjs
