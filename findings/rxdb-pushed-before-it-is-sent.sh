#!/bin/sh
# Software:  rxdb 17.6.0 (npm), an offline database with replication
# Expected:  `awaitDocumentPushed(doc)` resolves when this state of the document or a later one has reached the server
#            (its comment in the source).
# Seen:      A draft is being pushed when the client writes the final text and waits for that. The server accepts the
#            draft and then becomes unreachable. The promise resolves, and the server has only the draft.
# Cause:     The promise resolves on any completed push of the same primary key, also that of an earlier state.
# Hurts:     The application reports a write as saved on the server, and can discard the only copy of it.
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

const collection = await open("client");
let server;
let reply;
async function handler([row]) {
  if (server) throw new Error("offline");
  server = row.newDocumentState.text;
  return new Promise((resolve) => (reply = resolve));
}
const replication = replicateRxCollection({ collection, replicationIdentifier: "notes", push: { handler } });
await replication.awaitInSync();

const draft = await collection.insert({ id: "note", text: "draft" });
while (!reply) await sleep(10);
const final = await draft.patch({ text: "final" });
const pushed = replication.awaitDocumentPushed(final).then(() => "resolves");
await sleep(200);
reply([]);
const outcome = await Promise.race([pushed, sleep(2000, "waits")]);
console.log(`awaitDocumentPushed for "${final.text}" ${outcome}, the server has "${server}"`);
process.exit(outcome === "resolves" && server === "draft" ? 0 : 1);
END
timeout 60 node try.mjs
