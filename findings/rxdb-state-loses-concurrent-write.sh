#!/bin/sh
# Software:  rxdb 17.6.0 (npm), its plugin RxState
# Expected:  On a conflict the modifier runs again, and the collection of a state can be replicated to synchronize
#            devices (documentation, "RxState": "Writing data and Persistence", "RxState Replication").
# Seen:      Two devices each set a different field and then replicate. The first never gets the field of the second,
#            and the second never shows the field of the first. If they take turns, both have both fields.
# Cause:     Operations are documents with consecutive numbers as keys, so both devices use the same key. The conflict
#            replaces the document of the second device, and the state in memory follows only insertions.
# Hurts:     The devices differ, and the write of the second device is no longer stored anywhere.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts rxdb@17.6.0 rxjs@7.8.2

cat >try.mjs <<'END'
import { isDeepStrictEqual } from "node:util";
import { addRxPlugin, createRxDatabase } from "rxdb";
import { replicateRxCollection } from "rxdb/plugins/replication";
import { RxDBStatePlugin } from "rxdb/plugins/state";
import { getRxStorageMemory } from "rxdb/plugins/storage-memory";

addRxPlugin(RxDBStatePlugin);

/** A server for the replication protocol: it rejects a write that is based on an outdated state. */
function server() {
  const log = [];
  const latest = (id) => log.findLast((document) => document.id === id);
  async function pull(checkpoint) {
    return { documents: log.slice(checkpoint?.position ?? 0), checkpoint: { position: log.length } };
  }
  async function push(rows) {
    return rows.flatMap(({ assumedMasterState, newDocumentState }) => {
      const current = latest(newDocumentState.id);
      if (current && !isDeepStrictEqual(current, assumedMasterState)) return [current];
      log.push(newDocumentState);
      return [];
    });
  }
  const options = { replicationIdentifier: "server", live: false, pull: { handler: pull }, push: { handler: push } };
  return (collection) => replicateRxCollection({ collection, ...options }).awaitInitialReplication();
}

async function open(name) {
  return (await createRxDatabase({ name, storage: getRxStorageMemory(), multiInstance: false })).addState();
}

async function run(name, takeTurns) {
  const sync = server();
  const [first, second] = [await open(`${name}1`), await open(`${name}2`)];
  async function syncAll() {
    for (const state of [first, second, first, second]) await sync(state.collection);
  }
  await first.set("theme", () => "dark");
  if (takeTurns) await syncAll();
  await second.set("language", () => "fr");
  await syncAll();
  const stored = (await second.collection.find().exec()).flatMap((document) => document.ops.map(({ k }) => k));
  return `first ${Object.keys(first.get())}; second ${Object.keys(second.get())}; stored on second ${stored}`;
}

const seen = { inTurns: await run("turns", true), concurrent: await run("concurrent", false) };
console.log(seen);
const control = "first theme,language; second theme,language; stored on second theme,language";
const described = "first theme; second language; stored on second theme";
process.exit(seen.inTurns === control && seen.concurrent === described ? 0 : 1);
END
timeout 60 node try.mjs
