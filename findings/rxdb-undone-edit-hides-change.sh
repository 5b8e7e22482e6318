#!/bin/sh
# Software:  rxdb 17.6.0 (npm), an offline database with replication
# Expected:  A client that is in sync has the state of the server. A conflict is resolved on the client, by default
#            in favour of the server (documentation, "Replication", "Conflict handling").
# Seen:      A note is edited offline and also changes on the server. The replication starts, and the user undoes the
#            edit before the push returns. `awaitInSync()` resolves, but the client keeps the old text, also after
#            `reSync()`. With a second edit in place of the undo, the client gets the text of the server.
# Cause:     The pull skips a document with local changes and advances its checkpoint, relying on the conflict of the
#            push. That conflict is discarded since the document has changed again, and the next push omits the
#            document since it equals the last known state of the server.
# Hurts:     The replicas differ without an error until the next write to that document.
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

async function run(name, secondEdit) {
  const collection = await open(name);
  const log = [{ id: "note", text: "old", _deleted: false }];
  async function pull(checkpoint) {
    return { documents: log.slice(checkpoint?.position ?? 0), checkpoint: { position: log.length } };
  }
  async function push([row]) {
    await sleep(1000);
    if (row.assumedMasterState.text !== log.at(-1).text) return [log.at(-1)];
    log.push(row.newDocumentState);
    return [];
  }
  const options = { collection, replicationIdentifier: name, pull: { handler: pull }, push: { handler: push } };
  await replicateRxCollection({ ...options, live: false }).awaitInitialReplication();
  const note = await collection.findOne("note").exec();

  log.push({ id: "note", text: "new", _deleted: false });
  await note.incrementalPatch({ text: "edit" });
  const replication = replicateRxCollection(options);
  await sleep(400);
  await note.incrementalPatch({ text: secondEdit });
  await replication.awaitInSync();
  replication.reSync();
  await sleep(2000);
  await replication.awaitInSync();
  return `server ${log.at(-1).text}, client ${note.getLatest().text}`;
}

const seen = { secondEdit: await run("edit", "other"), undo: await run("undo", "old") };
console.log(seen);
process.exit(seen.secondEdit === "server new, client new" && seen.undo === "server new, client old" ? 0 : 1);
END
timeout 60 node try.mjs
