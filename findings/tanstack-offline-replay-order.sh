#!/bin/sh
# Software:  @tanstack/offline-transactions 1.0.53, @tanstack/db 0.8.7, fake-indexeddb 6.2.9 (npm)
# Expected:  Transactions of the outbox run one at a time in the order of their creation (README, "FIFO Sequential
#            Processing").
# Seen:      A client that is offline commits 20 transactions within one millisecond, which the script ensures with
#            a fixed clock. After a restart they are sent in a random order. Without a restart the order is kept.
# Cause:     The outbox is sorted by the time of creation in milliseconds. Ties keep the order of the keys in
#            IndexedDB, which are random UUIDs.
# Hurts:     After a reload the server can get an update before the insert of its row, or an older value last.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts @tanstack/offline-transactions@1.0.53 \
  @tanstack/db@0.8.7 fake-indexeddb@6.2.9

cat >try.mjs <<'END'
import "fake-indexeddb/auto";
import { mock } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { createCollection } from "@tanstack/db";
import { startOfflineExecutor } from "@tanstack/offline-transactions";

mock.timers.enable({ apis: ["Date"], now: Date.now() });
const leaderElection = { requestLeadership: async () => true, releaseLeadership() {}, onLeadershipChange() {} };

async function run(restarts) {
  const sent = [];
  let online = false;
  let notify;
  const onlineDetector = { isOnline: () => online, subscribe: (listener) => void (notify = listener), dispose() {} };
  const mutationFns = { save: async ({ transaction }) => sent.push(transaction.mutations[0].modified.id) };
  async function start() {
    const sync = { sync: ({ markReady }) => markReady() };
    const items = createCollection({ id: "items", getKey: (item) => item.id, sync, startSync: true });
    const executor = startOfflineExecutor({ collections: { items }, mutationFns, leaderElection, onlineDetector });
    await executor.waitForInit();
    return { items, executor };
  }
  const { items, executor } = await start();
  for (let id = 0; id < 20; id++) {
    executor.createOfflineTransaction({ mutationFnName: "save" }).mutate(() => items.insert({ id }));
  }
  await sleep(1000);
  if (restarts) {
    executor.dispose();
    await start();
  }
  online = true;
  notify();
  await sleep(2000);
  console.log(restarts ? "with a restart:" : "without a restart:", sent.join());
  return `${sent.length} ${sent.every((id, index) => id === index) ? "in order" : "reordered"}`;
}

process.exit((await run(false)) === "20 in order" && (await run(true)) === "20 reordered" ? 0 : 1);
END
timeout 60 node try.mjs
