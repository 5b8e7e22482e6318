// The simulator pauses a lock holder until its lock has expired, and finds that it then overwrites the next holder's
// work.
//
//     npm install quorate
//     node paused-lock-holder.ts
//
// The report of the failure goes to standard error. To try more seeds on the corrected version, pass their
// number: 2000.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

import type { Lock } from "quorate";
import { type Self, simulate, SimulationFailure, type TestContext } from "quorate/testing";

type StorageRequest = { type: "read"; token?: number } | { type: "write"; number: number; token?: number };
/** The number of the last invoice, unless the storage server has refused the request's token. */
type StorageReply = number | "refused";
type Storage = (request: StorageRequest) => Promise<StorageReply>;

/**
 * The bug: checking the lock is not enough, because the process can be paused at any point, also right after the check.
 */
async function issueUnfenced(lock: Lock, storage: Storage) {
  const last = await storage({ type: "read" });
  if (last === "refused") return;
  await sleep(200); // renders the invoice
  if (lock.signal.aborted) return;
  await storage({ type: "write", number: last + 1 });
}

/** The fix: each request carries the lock's fencing token, so that the storage can refuse a former holder. */
async function issueFenced({ token }: Lock, storage: Storage) {
  const last = await storage({ type: "read", token });
  if (last === "refused") return;
  await sleep(200);
  await storage({ type: "write", number: last + 1, token });
}

/** A storage server outside the cluster. It refuses any token that is lower than one it has seen, also in a read. */
function serveStorage(self: Self, issued: number[]) {
  let highest = 0;
  self.onMessage((request: StorageRequest): StorageReply => {
    const { token = highest } = request;
    if (token < highest) return "refused";
    highest = token;
    if (request.type === "write") issued.push(request.number);
    return issued.at(-1) ?? 0;
  });
}

function testOf(issue: (lock: Lock, storage: Storage) => Promise<void>) {
  return async ({ cluster, host, hosts }: TestContext) => {
    const issued: number[] = [];
    host("storage", (self) => serveStorage(self, issued), { reliable: true });
    await hosts(2, async (self) => {
      const q = cluster.connect();
      const storage: Storage = (request) => self.call("storage", request);
      while (issued.length < 4) {
        // An outage, a timeout or the loss of the lock makes an attempt fail. The worker then tries again.
        await q.lock("invoices", (lock) => issue(lock, storage), { ttlMs: 5000 }).catch(() => sleep(500));
      }
      await q.close();
    });
    assert.ok(new Set(issued).size === issued.length, "an invoice number was used twice");
  };
}

// Pauses alone are enough to break the first version. The second one faces all kinds of faults.
const failure = await simulate({ seeds: 200, faults: ["pause"] }, testOf(issueUnfenced)).catch(
  (error: unknown) => error,
);
assert.ok(failure instanceof SimulationFailure && failure.cause instanceof Error, "the simulator finds the bug");
console.error(failure.message);
console.log(`without fencing: ${failure.cause.message}`);

const seeds = Number(process.argv[2] ?? 50);
await simulate({ seeds }, testOf(issueFenced));
console.log(`with fencing: ${seeds} seeds pass`);

// Prints:
// without fencing: an invoice number was used twice
// with fencing: 50 seeds pass
