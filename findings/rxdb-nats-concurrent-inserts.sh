#!/bin/sh
# Software:  rxdb 17.6.0, nats 2.29.3 (npm), nats-server 2.9.10 (Debian 12)
# Expected:  If two clients write the same document, the server accepts one write, and the conflict handler of the other
#            client merges them (documentation, "Replication", "Conflict handling").
# Seen:      Two clients insert a cart with the same key and push at the same time. Both pushes succeed, the handler is
#            not called, and the server ends with one item. If they push in turn, it has both items.
# Cause:     The NATS plugin reads the subject and then publishes. It sends the expected sequence number only if it
#            has found a message, so the first write of a document is unconditional.
# Hurts:     One of the writes is lost although the application has a handler that merges them.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts rxdb@17.6.0 rxjs@7.8.2 nats@2.29.3
apt-get download -qq -o APT::Sandbox::User=root 'nats-server=2.9.10*'
dpkg -x nats-server*.deb .
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
usr/sbin/nats-server --jetstream --store_dir data --addr 127.0.0.1 --port "$port" 2>server.log &
server=$!
sleep 2

cat >try.mjs <<'END'
import { once } from "node:events";
import { createConnection, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "nats";
import { createRxDatabase } from "rxdb";
import { replicateNats } from "rxdb/plugins/replication-nats";
import { getRxStorageMemory } from "rxdb/plugins/storage-memory";

const properties = { id: { type: "string", maxLength: 9 }, items: { type: "array", items: { type: "string" } } };
const schema = { version: 0, primaryKey: "id", type: "object", properties };

// A delay of 200 ms for all replies makes the two pushes overlap in every run.
const proxy = createServer((client) => {
  const server = client.pipe(createConnection(process.argv[2], "127.0.0.1"));
  server.on("data", (data) => setTimeout(() => client.write(data), 200));
}).listen(0, "127.0.0.1");
await once(proxy, "listening");
const connection = { servers: `127.0.0.1:${proxy.address().port}` };

async function run(stream, concurrently) {
  let conflicts = 0;
  const conflictHandler = {
    isEqual: (left, right) => left.items.join() === right.items.join(),
    async resolve({ realMasterState, newDocumentState }) {
      conflicts++;
      return { ...realMasterState, items: [...new Set([...realMasterState.items, ...newDocumentState.items])] };
    },
  };
  async function open(name) {
    const storage = getRxStorageMemory();
    const database = await createRxDatabase({ name: stream + name, storage, multiInstance: false });
    const { carts: collection } = await database.addCollections({ carts: { schema, conflictHandler } });
    const names = { replicationIdentifier: stream, streamName: stream, subjectPrefix: stream };
    replicateNats({ collection, connection, ...names, push: {} });
    await sleep(2000);
    return collection;
  }
  const clients = [await open("first"), await open("second")];
  for (const [index, client] of clients.entries()) {
    await client.insert({ id: "cart", items: [`item${index}`] });
    if (!concurrently) await sleep(1500);
  }
  await sleep(3000);
  const manager = await (await connect(connection)).jetstreamManager();
  const { items } = (await manager.streams.getMessage(stream, { last_by_subj: `${stream}.cart` })).json();
  return `conflicts ${conflicts}, items ${items.length}`;
}

const seen = { inTurn: await run("turn", false), concurrently: await run("race", true) };
console.log(seen);
process.exit(seen.inTurn === "conflicts 1, items 2" && seen.concurrently === "conflicts 0, items 1" ? 0 : 1);
END
timeout 60 node try.mjs "$port"
