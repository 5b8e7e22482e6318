#!/bin/sh
# Software:  @verrou/core 0.5.2 (npm) with its store in memory
# Expected:  Only the owner can release a lock; any other release throws E_LOCK_NOT_OWNED (comment of the store's
#            `delete`). The stores can replace each other (README).
# Seen:      A lock expires and a second client acquires it. The holder can then neither extend nor release it. The
#            release of the first client succeeds, and a third client acquires the lock while the second holds it.
# Cause:     The store records the owner when it creates the entry of a key, and not when an expired lock is taken over.
# Hurts:     After one job has exceeded its time to live, two jobs that are within theirs run at the same time.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @verrou/core@0.5.2

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { LockFactory } from "@verrou/core";
import { MemoryStore } from "@verrou/core/drivers/memory";

const locks = new LockFactory(new MemoryStore());
const [first, second, third] = [50, 60_000, 60_000].map((ttlMs) => locks.createLock("report", ttlMs));
const outcome = (promise) => promise.then(() => "ok", (error) => error.message);

await first.acquire();
await sleep(200);
const seen = {
  "second acquires": await second.acquireImmediately(),
  "third acquires": await third.acquireImmediately(),
  "second extends": await outcome(second.extend()),
  "second releases": await outcome(second.release()),
  "first releases": await outcome(first.release()),
  "third acquires now": await third.acquireImmediately(),
  "lock of second has expired": second.isExpired(),
};
console.log(seen);
const summary = Object.values(seen).map((value) => (/not owned|not acquired/.test(value) ? "refused" : value));
process.exit(summary.join() === "true,false,refused,refused,ok,true,false" ? 0 : 1);
END
timeout 30 node try.mjs
