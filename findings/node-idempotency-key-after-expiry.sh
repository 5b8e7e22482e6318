#!/bin/sh
# Software:  @node-idempotency/core 1.0.11, @node-idempotency/storage-adapter-memory 1.0.2 (npm)
# Expected:  Of concurrent requests with one key only one is admitted: the package describes itself as free of race
#            conditions. After `cacheTTLMS` a key counts as new.
# Seen:      Five requests with one key arrive 20 ms apart, before any has a response. With a new key one is admitted. With
#            a key that has an expired response, two are.
# Cause:     `setIfNotExists` of the adapter counts an expired entry as present, and `get` then removes it. `onRequest`
#            admits a request that finds no entry after a refused insertion, without recording it as in progress.
# Hurts:     A key that is used again after its expiry, such as that of a daily job, does not protect against concurrent
#            duplicates.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @node-idempotency/core@1.0.11 @node-idempotency/storage-adapter-memory@1.0.2

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { Idempotency } from "@node-idempotency/core";
import { MemoryStorageAdapter } from "@node-idempotency/storage-adapter-memory";

const idempotency = new Idempotency(new MemoryStorageAdapter(), { cacheTTLMS: 1000 });
const request = { method: "POST", path: "/invoices", headers: { "idempotency-key": "daily" }, body: { customer: 1 } };
async function burst(label) {
  const admit = (_, index) => sleep(index * 20, request).then((copy) => idempotency.onRequest(copy)).then((stored) => (stored ? "stored" : "admitted"), (error) => error.code);
  const outcomes = await Promise.all(Array.from({ length: 5 }, admit));
  await idempotency.onResponse(request, { body: { sent: true } });
  console.log(label, outcomes.join(" "));
  return outcomes.filter((outcome) => outcome === "admitted").length;
}
const fresh = await burst("new key:");
await sleep(1500);
process.exit(fresh === 1 && (await burst("expired key:")) === 2 ? 0 : 1);
END
timeout 60 node try.mjs
