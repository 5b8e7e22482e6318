// The simulator pauses a lock holder until its lock has expired, and finds that it then overwrites the next holder's work.
//
//     npm install quorate
//     node paused-lock-holder.mjs
//
// The report of the failure goes to standard error. To try more seeds on the corrected version, pass their number: 2000.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

import { simulate, SimulationFailure } from "quorate/testing";

/** The bug: checking the lock is not enough, because the process can be paused at any point, also right after the check. */
async function issueUnfenced(lock, storage) {
  const { last } = await storage({ type: "read" });
  await sleep(200); // renders the invoice
  if (lock.signal.aborted) return;
  await storage({ type: "write", number: last + 1 });
}

/** The fix: each request carries the lock's fencing token, so that the storage can refuse a former holder. */
async function issueFenced({ token }, storage) {
  const { last, refused } = await storage({ type: "read", token });
  if (refused) return;
  await sleep(200);
  await storage({ type: "write", number: last + 1, token });
}

/** A storage server outside the cluster. It refuses any token that is lower than one it has seen, also in a read. */
function serveStorage(self, issued) {
  let highest = 0;
  self.onMessage(({ type, number, token = highest }) => {
    if (token < highest) return { refused: true };
    highest = token;
    if (type === "write") issued.push(number);
    return { last: issued.at(-1) ?? 0 };
  });
}

function testOf(issue) {
  return async ({ cluster, host, hosts }) => {
    const issued = [];
    host("storage", (self) => serveStorage(self, issued), { reliable: true });
    await hosts(2, async (self) => {
      const q = cluster.connect();
      const storage = (request) => self.call("storage", request);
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
const failure = await simulate({ seeds: 200, faults: ["pause"] }, testOf(issueUnfenced)).catch((error) => error);
assert.ok(failure instanceof SimulationFailure, "the simulator finds the bug");
console.error(failure.message);
console.log(`without fencing: ${failure.cause.message}`);

const seeds = Number(process.argv[2] ?? 50);
await simulate({ seeds }, testOf(issueFenced));
console.log(`with fencing: ${seeds} seeds pass`);

// Prints:
// without fencing: an invoice number was used twice
// with fencing: 50 seeds pass
