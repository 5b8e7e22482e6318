#!/bin/sh
# Software:  @orbitdb/core 3.0.2 (npm), a peer-to-peer database, with a queue in place of libp2p
# Expected:  The database is eventually consistent (README), and the index of `KeyValueIndexed` only makes queries faster.
# Seen:      Two replicas write the same key during a partition, and then exchange all entries. Their logs are equal. With
#            `KeyValue` both return the same value. With `KeyValueIndexed` each returns the value of the other replica.
# Cause:     An update of the index skips entries that are indexed already, and does not record their keys. So an entry
#            that arrives late overwrites a newer one.
# Hurts:     After concurrent writes, replicas return different values until the key is written again.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @orbitdb/core@3.0.2 it-drain@3.0.10

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { Identities, KeyStore, KeyValue, KeyValueIndexed, MemoryStorage } from "@orbitdb/core";

const identities = await Identities({ keystore: await KeyStore({ storage: await MemoryStorage() }) });
const nothing = () => {};

// Two replicas share a block store in place of IPFS. Their messages stay in a queue until `deliver` is called.
async function connect(Type, name) {
  const [entryStorage, queue, replicas] = [await MemoryStorage(), [], []];
  const inboxes = [new EventTarget(), new EventTarget()];
  for (const [i, inbox] of inboxes.entries()) {
    const publish = (topic, data) => queue.push([inboxes[1 - i], new CustomEvent("message", { detail: { topic, data } })]);
    const pubsub = Object.assign(inbox, { subscribe: nothing, publish });
    const ipfs = { libp2p: { services: { pubsub }, handle: nothing, addEventListener: nothing } };
    const identity = await identities.createIdentity({ id: `${name}-${i}` });
    replicas.push(await Type()({ ipfs, identity, address: name, directory: `${name}-${i}`, entryStorage }));
  }
  async function deliver() {
    for (const [inbox, message] of queue.splice(0)) inbox.dispatchEvent(message);
    const sizes = () => Promise.all(replicas.map(async ({ log }) => (await log.values()).length));
    do await sleep(500);
    while (new Set(await sizes()).size > 1);
  }
  return [...replicas, deliver];
}

async function run(Type, name) {
  const [a, b, deliver] = await connect(Type, name);
  await a.put("key", "of a");
  await b.put("key", "of b");
  await deliver();
  const logs = await Promise.all([a, b].map(async ({ log }) => (await log.values()).map(({ hash }) => hash).join()));
  const seen = { name, equalLogs: logs[0] === logs[1], a: await a.get("key"), b: await b.get("key") };
  console.log(seen);
  return seen;
}

const [plain, indexed] = [await run(KeyValue, "plain"), await run(KeyValueIndexed, "indexed")];
process.exit(plain.a === plain.b && indexed.equalLogs && indexed.a === "of b" && indexed.b === "of a" ? 0 : 1);
END
timeout 60 node try.mjs
