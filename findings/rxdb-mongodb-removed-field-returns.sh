#!/bin/sh
# Software:  rxdb 17.6.0, mongodb 6.22.0 (npm), MongoDB 8.3.7 (conda-forge)
# Expected:  `replicateMongoDB` keeps a collection and its counterpart in MongoDB equal in both directions
#            (documentation, "MongoDB Replication").
# Seen:      A client changes one field of a document and removes another. The change reaches MongoDB, but the removed
#            field stays there, and the next pull restores it on the client.
# Cause:     The push writes the new state with `$set`, which leaves all other fields as they are.
# Hurts:     An optional field cannot be removed: it returns without an error or a conflict.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts rxdb@17.6.0 rxjs@7.8.2 mongodb@6.22.0
micromamba create -q -y -p "$dir/server" -c conda-forge mongodb=8.3.7 >/dev/null
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
mkdir data
server/bin/mongod --dbpath data --bind_ip 127.0.0.1 --port "$port" --nounixsocket --replSet one \
  --setParameter shutdownTimeoutMillisForSignaledShutdown=0 >server.log &
server=$!

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { MongoClient } from "mongodb";
import { createRxDatabase } from "rxdb";
import { replicateMongoDB } from "rxdb/plugins/replication-mongodb";
import { getRxStorageMemory } from "rxdb/plugins/storage-memory";

const connection = `mongodb://127.0.0.1:${process.argv[2]}/?directConnection=true`;
const mongo = new MongoClient(connection).db("app");
await mongo.admin().command({ replSetInitiate: {} });
while (!(await mongo.command({ hello: 1 })).isWritablePrimary) await sleep(200);
const remote = await mongo.createCollection("tasks", { changeStreamPreAndPostImages: { enabled: true } });

const properties = { id: { type: "string", maxLength: 9 }, text: { type: "string" }, due: { type: "string" } };
const schema = { version: 0, primaryKey: "id", type: "object", properties };
const database = await createRxDatabase({ name: "client", storage: getRxStorageMemory(), multiInstance: false });
const { tasks: collection } = await database.addCollections({ tasks: { schema } });
const mongodb = { connection, databaseName: "app", collectionName: "tasks" };
const options = { collection, mongodb, replicationIdentifier: "tasks", live: false, pull: {}, push: {} };
async function sync() {
  for (let round = 0; round < 2; round++) await replicateMongoDB({ ...options }).awaitInitialReplication();
}
const show = ({ text, due }) => `${text}, due ${due}`;

const task = await collection.insert({ id: "task", text: "old", due: "Monday" });
await sync();
const edited = await task.incrementalModify(({ due, ...rest }) => ({ ...rest, text: "new" }));
await sync();
const seen = { edited: show(edited), server: show(await remote.findOne()), client: show(task.getLatest()) };
console.log(seen);
const returned = seen.server === "new, due Monday" && seen.client === seen.server;
process.exit(seen.edited === "new, due undefined" && returned ? 0 : 1);
END
timeout 60 node try.mjs "$port"
