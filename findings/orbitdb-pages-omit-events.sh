#!/bin/sh
# Software:  @orbitdb/core 3.0.2 (npm), a peer-to-peer database, with a queue in place of libp2p
# Expected:  The iterator of `Events` with `lt` returns all events that are less than the given one (its comment), in the
#            order of the log. So pages that each start below the previous page cover the log.
# Seen:      Two replicas add three events each. If they exchange entries after each event, pages of two cover all six.
#            If they exchange entries at the end, `all` has six events and the pages have four.
# Cause:     `lt` follows only the ancestors of the given event, while the order of the log interleaves concurrent events.
# Hurts:     A feed that loads older events page by page omits events that were written concurrently.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @orbitdb/core@3.0.2 it-drain@3.0.10

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { Events, Identities, KeyStore, MemoryStorage } from "@orbitdb/core";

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

async function run(name) {
  const [a, b, deliver] = await connect(Events, name);
  for (const number of [1, 2, 3]) {
    for (const [label, replica] of Object.entries({ a, b })) {
      await replica.add(label + number);
      if (name === "sequential") await deliver();
    }
  }
  await deliver();
  const paged = [];
  for (let size = -1; size < paged.length; ) {
    size = paged.length;
    for await (const event of a.iterator({ lt: paged.at(-1)?.hash, amount: 2 })) paged.push(event);
  }
  const all = (await a.all()).reverse();
  console.log(name, "all:", all.map(({ value }) => value).join(), "pages:", paged.map(({ value }) => value).join());
  return `${all.length} ${paged.length}`;
}

process.exit((await run("sequential")) === "6 6" && (await run("concurrent")) === "6 4" ? 0 : 1);
END
timeout 60 node try.mjs
