import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";

import { member, Warnings } from "./mesh.fixture.ts";
import type { MeshOptions } from "./options.ts";

const PAYLOAD = "x".repeat(1200);

/** Publishes messages in one loop, and returns once two other members have received or missed each of them. */
async function burst(t: TestContext, count: number, options: Partial<MeshOptions> = {}) {
  const [logger, settings] = [new Warnings(), { pruneAfterMs: 600_000, ...options }];
  const publisher = await member<{ news: [number, string] }>(t, "publisher", { ...settings, logger });
  const receivers = [];
  for (const name of ["a", "b"]) {
    const mesh = await member<{ news: [number, string] }>(t, name, { ...settings, seeds: [publisher.address] });
    const receiver = { address: mesh.address, received: 0, missed: 0, isInOrder: true };
    mesh.on("missed", (missed) => (receiver.missed += missed));
    mesh.subscribe("news", ([number]) => {
      receiver.isInOrder &&= number === receiver.received + receiver.missed;
      receiver.received++;
    });
    receivers.push(receiver);
  }
  await until(() => publisher.members.length === 3);
  for (let number = 0; number < count; number++) publisher.publish("news", [number, PAYLOAD]);
  // The largest burst has 190 MB, which takes half a minute on a busy machine.
  for (const receiver of receivers) {
    await until("the burst has ended", () => receiver.received + receiver.missed === count, 300_000);
  }
  assert.ok(receivers.every(({ isInOrder }) => isInOrder));
  return { receivers, logger };
}

test("a burst of 50,000 messages of more than 1 kB arrives whole, although no connection can queue it", async (t) => {
  const { receivers, logger } = await burst(t, 50_000);
  assert.deepEqual([receivers.map(({ missed }) => missed), logger.all], [[0, 0], []]);
});

test("a higher burstBytes lets a burst arrive whole that the default would not keep", async (t) => {
  const { receivers, logger } = await burst(t, 160_000, { burstBytes: 256 << 20 });
  assert.deepEqual([receivers.map(({ missed }) => missed), logger.all], [[0, 0], []]);
});

test("of a burst beyond burstBytes, the publisher learns how much each member has missed", async (t) => {
  const { receivers, logger } = await burst(t, 40_000, { burstBytes: 1 << 20 });
  for (const { address, missed } of receivers) {
    assert.ok(missed > 0);
    const warnings = () =>
      logger.all.filter(({ reason, message }) => reason === "undelivered" && message.includes(`${address},`));
    await until(() => warnings().reduce((sum, { message }) => sum + Number.parseInt(message), 0) === missed);
  }
});
