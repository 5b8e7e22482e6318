#!/bin/sh
# Software:  rxdb 17.6.0 (npm), an offline database with replication
# Expected:  After a lost connection the pull stream emits RESYNC, and the client then pulls all changes since its
#            checkpoint (documentation, "Replication", "Event observation").
# Seen:      While the client waits for the reply to a push, the stream delivers note 1, misses note 2, and emits
#            RESYNC. The pull handler is not called. Note 3 then advances the checkpoint, so that even a later
#            `reSync()` does not fetch note 2. Without the push the client has all notes.
# Cause:     Events wait until the push ends, and are then processed together. The loop that collects them removes a
#            RESYNC from the queue and discards it if an ordinary event precedes it.
# Hurts:     A client that reconnects during a push lacks changes of the server permanently, and reports no error.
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
import { Subject } from "rxjs";

const properties = { id: { type: "string", maxLength: 9 }, text: { type: "string" } };
const schema = { version: 0, primaryKey: "id", type: "object", properties };
async function open(name) {
  const database = await createRxDatabase({ name, storage: getRxStorageMemory(), multiInstance: false });
  return (await database.addCollections({ notes: { schema } })).notes;
}

async function run(name, pushes) {
  const collection = await open(name);
  const log = [];
  const stream$ = new Subject();
  let reply;
  const since = (position) => ({ documents: log.slice(position), checkpoint: { position: log.length } });
  const replication = replicateRxCollection({
    collection,
    replicationIdentifier: name,
    pull: { stream$, handler: async (checkpoint) => since(checkpoint?.position ?? 0) },
    push: { handler: () => new Promise((resolve) => (reply = resolve)) },
  });
  async function write(id, connected) {
    log.push({ id, text: "remote", _deleted: false });
    if (connected) stream$.next(since(log.length - 1));
    await sleep(200);
  }
  await replication.awaitInSync();
  if (pushes) await collection.insert({ id: "own", text: "local" });
  await sleep(200);
  await write("1", true);
  await write("2", false);
  stream$.next("RESYNC");
  await sleep(200);
  reply?.([]);
  await sleep(500);
  await write("3", true);
  replication.reSync();
  await sleep(200);
  await replication.awaitInSync();
  return (await collection.find({ selector: { text: "remote" } }).exec()).map((note) => note.id).join();
}

const seen = { idle: await run("idle", false), duringPush: await run("busy", true) };
console.log(seen);
process.exit(seen.idle === "1,2,3" && seen.duringPush === "1,3" ? 0 : 1);
END
timeout 60 node try.mjs
