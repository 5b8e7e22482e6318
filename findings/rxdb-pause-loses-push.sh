#!/bin/sh
# Software:  rxdb 17.6.0 (npm), an offline database with replication
# Expected:  `pause()` suspends a replication, and `start()` resumes it (documentation, "Replication"). A failed push
#            is retried until the server has the document.
# Seen:      The push of a note fails, and a pull delivers another note. The replication is paused before the retry,
#            and resumed later. `awaitInSync()` resolves, but the note is never pushed. If the pull delivers nothing,
#            it is pushed.
# Cause:     The pause abandons the push. The next task holds only the write of the pull and has nothing to send, so
#            it stores its checkpoint, which is later than the abandoned note.
# Hurts:     A local write never reaches the server. In a browser RxDB itself pauses a hidden tab that is no leader.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts rxdb@17.6.0 rxjs@7.8.2

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { createRxDatabase } from "rxdb";
import { replicateRxCollection } from "rxdb/plugins/replication";
import { getRxStorageMemory } from "rxdb/plugins/storage-memory";

const properties = { id: { type: "string", maxLength: 9 }, text: { type: "string" } };
const schema = { version: 0, primaryKey: "id", type: "object", properties };
async function open(name) {
  const database = await createRxDatabase({ name, storage: getRxStorageMemory(), multiInstance: false });
  return (await database.addCollections({ notes: { schema } })).notes;
}

async function run(name, documents) {
  const collection = await open(name);
  await collection.insert({ id: "own", text: "local" });
  const received = [];
  let fails = true;
  async function push(rows) {
    if (fails) throw new Error("service unavailable");
    received.push(...rows.map((row) => row.newDocumentState.id));
    return [];
  }
  const pull = (checkpoint) => sleep(100, { documents: checkpoint ? [] : documents, checkpoint: { position: 1 } });
  const handlers = { pull: { handler: pull }, push: { handler: push } };
  const replication = replicateRxCollection({ collection, replicationIdentifier: name, retryTime: 1000, ...handlers });
  await sleep(500);
  await replication.pause();
  await sleep(1500);
  fails = false;
  await replication.start();
  await sleep(1500);
  await replication.awaitInSync();
  return received;
}

const seen = {
  nothingPulled: await run("quiet", []),
  notePulled: await run("busy", [{ id: "other", text: "remote", _deleted: false }]),
};
console.log("received by the server:", seen);
process.exit(seen.nothingPulled.join() === "own" && seen.notePulled.length === 0 ? 0 : 1);
END
timeout 60 node try.mjs
