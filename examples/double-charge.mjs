// The simulator delays a payment provider's reply, and finds that the retry charges the customer twice.
//
//     npm install quorate
//     node double-charge.mjs
//
// The report of the failure goes to standard error. To try more seeds on the corrected version, pass their number: 2000.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

import { simulate, SimulationFailure } from "quorate/testing";

/** The bug: the key is created inside the function that is retried, so the provider takes each attempt for a new payment. */
function payWithNewKeys(order, provider) {
  return retry(() => provider({ order, idempotencyKey: crypto.randomUUID() }));
}

/** The fix: the key follows from the order. A random key outside of `retry` would not do, because a crash loses it. */
function payWithOrderKey(order, provider) {
  return retry(() => provider({ order, idempotencyKey: `payment-${order}` }));
}

/** Retries after a timeout, with exponential backoff and jitter. */
async function retry(attempt) {
  for (let backoffMs = 100; ; backoffMs = Math.min(2 * backoffMs, 5000)) {
    try {
      return await attempt();
    } catch (error) {
      if (error.code !== "unavailable") throw error;
      await sleep(backoffMs * Math.random());
    }
  }
}

/** A payment provider. It charges once for each idempotency key, and repeats its receipt if it sees a key again. */
function servePayments(self, charged) {
  const receipts = new Map();
  self.onMessage(({ order, idempotencyKey }) => {
    if (!receipts.has(idempotencyKey)) receipts.set(idempotencyKey, charged.push(order));
    return { receipt: receipts.get(idempotencyKey) };
  });
}

function testOf(pay) {
  return async ({ host }) => {
    const orders = ["A1", "A2", "A3"];
    const charged = [];
    const paid = new Set(); // stands for the shop's database, so it survives the shop's crashes
    host("provider", (self) => servePayments(self, charged), { reliable: true });
    const shop = host("shop", async (self) => {
      const provider = (request) => self.call("provider", request, { timeoutMs: 1000 });
      for (const order of orders) {
        if (!paid.has(order)) await pay(order, provider);
        paid.add(order);
      }
    });
    await shop.done;
    assert.ok(
      orders.every((order) => charged.includes(order)),
      "an order was not charged",
    );
    assert.ok(charged.length === orders.length, "an order was charged twice");
  };
}

// A slow network is enough to break the first version. The second one faces all kinds of faults.
const failure = await simulate({ seeds: 200, faults: ["delay"] }, testOf(payWithNewKeys)).catch((error) => error);
assert.ok(failure instanceof SimulationFailure, "the simulator finds the bug");
console.error(failure.message);
console.log(`a new key for each attempt: ${failure.cause.message}`);

const seeds = Number(process.argv[2] ?? 50);
await simulate({ seeds }, testOf(payWithOrderKey));
console.log(`one key for each order: ${seeds} seeds pass`);

// Prints:
// a new key for each attempt: an order was charged twice
// one key for each order: 50 seeds pass
