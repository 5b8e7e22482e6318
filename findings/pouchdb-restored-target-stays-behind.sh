#!/bin/sh
# Software:  pouchdb 9.0.0 (npm)
# Expected:  A completed replication has copied all changes of the source (guide, "Replication"). Checkpoints are
#            stored on both sides and compared, so a target that has lost writes should get them again.
# Seen:      The target is copied during a live replication, and later restored from that copy. A new replication
#            reports success and omits the document that was written after the copy. If the live replication was
#            restarted after the copy, the document arrives.
# Cause:     If both checkpoints have the same session id, the sequence number of the source is used, even if that of
#            the target is lower. That follows the CouchDB protocol. A live replication has one session id throughout.
# Hurts:     A database restored from a backup permanently lacks documents that its peer still has.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts pouchdb@9.0.0

cat >try.mjs <<'END'
import { cpSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import PouchDB from "pouchdb";

async function run(name, restarts) {
  const [source, target] = [new PouchDB(`${name}-source`), new PouchDB(`${name}-target`)];
  let live = source.replicate.to(target, { live: true });
  await source.put({ _id: "before" });
  await sleep(1000);
  cpSync(`${name}-target`, `${name}-backup`, { recursive: true }); // No write is in progress.
  if (restarts) {
    live.cancel();
    live = source.replicate.to(target, { live: true });
  }
  await source.put({ _id: "later" });
  await sleep(1000);
  live.cancel();

  const restored = new PouchDB(`${name}-backup`);
  const { ok } = await source.replicate.to(restored);
  return `ok ${ok}: ${(await restored.allDocs()).rows.map((row) => row.id)}`;
}

const seen = { twoSessions: await run("two", true), oneSession: await run("one", false) };
console.log(seen);
process.exit(seen.twoSessions === "ok true: before,later" && seen.oneSession === "ok true: before" ? 0 : 1);
END
timeout 60 node try.mjs
