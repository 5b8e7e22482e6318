#!/bin/sh
# Software:  @tanstack/offline-transactions 1.0.53, @tanstack/db 0.8.7, fake-indexeddb 6.2.9 (npm), and for its Web
#            Locks API Node 26.10.0 (conda-forge)
# Expected:  One tab leads and owns the outbox. When it closes, another tab takes over automatically (README,
#            "Leadership transfer").
# Seen:      Two executors stand for two tabs. The leader ends and releases its lock. After 15 s the other still does
#            not lead, and the lock has neither a holder nor a waiter. A new executor becomes the leader at once.
# Cause:     An executor tries the lock once, at its start, with `ifAvailable`. It neither waits nor tries again.
# Hurts:     Until a tab is opened or reloaded, the outbox is not sent, and new writes have no offline support.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts @tanstack/offline-transactions@1.0.53 \
  @tanstack/db@0.8.7 fake-indexeddb@6.2.9
micromamba create -q -y -p "$dir/node" -c conda-forge nodejs=26.10.0 >/dev/null

cat >try.mjs <<'END'
import "fake-indexeddb/auto";
import { setTimeout as sleep } from "node:timers/promises";
import { startOfflineExecutor } from "@tanstack/offline-transactions";

async function openTab() {
  const executor = startOfflineExecutor({ collections: {}, mutationFns: {} });
  await executor.waitForInit();
  await sleep(500);
  return executor;
}
async function status(tabs) {
  const { held, pending } = await navigator.locks.query();
  return `leads ${tabs.map((tab) => tab.isOfflineEnabled)}; held ${held.length}, pending ${pending.length}`;
}

const [first, second] = [await openTab(), await openTab()];
const seen = [await status([first, second])];
first.dispose();
await sleep(15000);
seen.push(await status([second]));
seen.push(await status([second, await openTab()]));
console.log(seen);
const described = [
  "leads true,false; held 1, pending 0",
  "leads false; held 0, pending 0",
  "leads false,true; held 1, pending 0",
];
process.exit(seen.join() === described.join() ? 0 : 1);
END
timeout 60 node/bin/node try.mjs
