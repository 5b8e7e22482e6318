/** What `close` does for messages that are still on their way over a slow link. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { dropMessages, member, Warnings } from "./mesh.fixture.ts";

test("close waits for a member that keeps fetching a burst, however many intervals that takes", async (t) => {
  const [logger, inbox] = [new Warnings(), [] as unknown[]];
  const publisher = await member(t, "publisher", { pruneAfterMs: 600_000, logger });
  const subscriber = await member(t, "subscriber", { pruneAfterMs: 600_000, seeds: [publisher.address] });
  subscriber.subscribe("news", (message) => inbox.push(message));
  await until(() => publisher.members.length === 2);
  // The subscriber asks four times a second, so the link holds the message back for seven seconds or more.
  let answers = 0;
  dropMessages(t, ({ type }) => type === "published" || (type === "resent" && ++answers < 28));
  publisher.publish("news", "late");
  await publisher.close();
  assert.deepEqual([inbox, logger.all], [["late"], []]);
});

test("close waits for a busy subscriber whose connections are open, even if it counts as failed", async (t) => {
  const [logger, inbox] = [new Warnings(), [] as unknown[]];
  const publisher = await member(t, "publisher", { pruneAfterMs: 600_000, logger });
  const subscriber = await member(t, "subscriber", { pruneAfterMs: 600_000, seeds: [publisher.address] });
  subscriber.subscribe("news", (message) => inbox.push(message));
  await until(() => publisher.members.length === 2);
  let isBusy = true;
  publisher.on("leave", () => (isBusy = false));
  dropMessages(t, () => isBusy);
  publisher.publish("news", "late");
  await publisher.close();
  assert.deepEqual([inbox, logger.all], [["late"], []]);
});

test("close waits for a busy subscriber that has counted as failed since before the call", async (t) => {
  const [logger, inbox] = [new Warnings(), [] as unknown[]];
  const publisher = await member(t, "publisher", { pruneAfterMs: 600_000, logger });
  const subscriber = await member(t, "subscriber", { pruneAfterMs: 600_000, seeds: [publisher.address] });
  subscriber.subscribe("news", (message) => inbox.push(message));
  await until(() => publisher.members.length === 2);
  let isBusy = true;
  dropMessages(t, () => isBusy);
  publisher.publish("news", "late");
  await until("the subscriber counts as failed", () => publisher.members.length === 1, 60_000);
  isBusy = false;
  await publisher.close();
  assert.deepEqual([inbox, logger.all], [["late"], []]);
});

test("close warns if the member that should take its messages over has crashed", async (t) => {
  const logger = new Warnings();
  const a = await member(t, "a", { logger });
  const b = await member(t, "b", { seeds: [a.address] });
  await until(() => a.members.length === 2);
  await b["member"].stop();
  a.publish("news", "unconfirmed");
  await a.close();
  assert.match(await logger.of("lastCopy"), /no other member has confirmed/);
});

test("every subscriber is told of the messages that were stuck in a closed publisher's connections", async (t) => {
  const publisher = await member(t, "publisher", { pruneAfterMs: 4000 });
  const missed: number[] = [];
  for (const name of "abcdef") {
    const subscriber = await member(t, name, { pruneAfterMs: 4000, seeds: [publisher.address] });
    subscriber.on("missed", (count) => missed.push(count));
  }
  await until(() => publisher.members.length === 7);
  dropMessages(t, (_, from, isUrgent) => from === publisher.address && !isUrgent);
  for (const text of ["1", "2", "3"]) publisher.publish("news", text);
  await publisher.close({ timeoutMs: 2000 });
  await until("all have been told", () => missed.length === 6);
  assert.deepEqual(missed, Array(6).fill(3));
});
