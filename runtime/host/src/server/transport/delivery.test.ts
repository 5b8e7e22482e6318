import assert from "node:assert/strict";
import { test } from "node:test";

import { Delivery, type DeliveryState } from "./delivery.ts";

const HANDSHAKE = 300;

/** Sends 5,000 bytes, then feeds in the peer's reports at regular intervals, and returns the state after each. */
function states(received: readonly number[], everyMs: number = 1000): readonly DeliveryState[] {
  const delivery = new Delivery();
  delivery.onSent(5000);
  delivery.onReport(HANDSHAKE, 0);
  return received.map((bytes, i) => delivery.onReport(HANDSHAKE + bytes, (i + 1) * everyMs));
}

test("data is arriving while a backlog shrinks, and an idle connection is never blocked", () => {
  const idle = Array.from({ length: 20 }, () => 5000);
  assert.deepEqual(states([1, 2, ...idle]).filter(Boolean), ["arriving", "arriving"]);
});

test("a connection is blocked after ten seconds of reports without progress", () => {
  assert.equal(states(Array.from({ length: 12 }, () => 0)).indexOf("blocked"), 9);
});

test("a long pause between two reports does not count as a blocked connection", () => {
  assert.deepEqual(states([0, 0, 5000], 60_000).filter(Boolean), []);
});
