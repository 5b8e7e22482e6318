#!/bin/sh
# Software:  rxdb 17.6.0 (npm), its CRDT plugin
# Expected:  With the plugin, inserts and removals are operations that replication merges, so that all clients reach
#            the same state (documentation, "CRDT"). RxDB allows an insert with the key of a removed document.
# Seen:      A client inserts a document with 1 point and replicates. It removes the document, inserts it again with
#            2 points and replicates. The second client keeps 1 point. Without the plugin it gets 2.
# Cause:     An insert starts a new list of operations. States count as equal if the hashes of these lists are, and
#            the hash covers only the ids of the writers.
# Hurts:     The new document is never pushed, and the replicas differ without an error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts rxdb@17.6.0 rxjs@7.8.2

cat >try.mjs <<'END'
import { isDeepStrictEqual } from "node:util";
import { addRxPlugin, createRxDatabase } from "rxdb";
import { getCRDTSchemaPart, RxDBcrdtPlugin } from "rxdb/plugins/crdt";
import { replicateRxCollection } from "rxdb/plugins/replication";
import { getRxStorageMemory } from "rxdb/plugins/storage-memory";

addRxPlugin(RxDBcrdtPlugin);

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

async function open(name, options) {
  const properties = { id: { type: "string", maxLength: 9 }, points: { type: "number" }, crdts: getCRDTSchemaPart() };
  const schema = { version: 0, primaryKey: "id", type: "object", properties, ...options };
  const database = await createRxDatabase({ name, storage: getRxStorageMemory(), multiInstance: false });
  return (await database.addCollections({ scores: { schema } })).scores;
}

async function run(name, options) {
  const sync = server();
  const clients = [await open(`${name}1`, options), await open(`${name}2`, options)];
  const score = await clients[0].insert({ id: "score", points: 1 });
  for (const client of clients) await sync(client);
  await score.remove();
  await clients[0].insert({ id: "score", points: 2 });
  for (const client of [...clients, ...clients]) await sync(client);
  return Promise.all(clients.map(async (client) => (await client.findOne("score").exec())?.points));
}

const seen = { plain: await run("plain", {}), crdt: await run("crdt", { crdt: { field: "crdts" } }) };
console.log("points on both clients:", seen);
process.exit(seen.plain.join() === "2,2" && seen.crdt.join() === "2,1" ? 0 : 1);
END
timeout 60 node try.mjs
