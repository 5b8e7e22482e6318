import assert from "node:assert/strict";
import { test } from "node:test";

import { LamportClock } from "./lamport.ts";
import { RecentMessages } from "./recent-messages.ts";

const same = (a: string, b: string) => a === b;

test("many messages of one time displace older ones, which are then rejected", () => {
  const clock = new LamportClock();
  const recent = new RecentMessages<string>(4);
  clock.witness(7);
  assert.ok(recent.add(clock, 5, "old", same));
  for (let i = 0; i < 200; i++) recent.add(clock, 7, `flood ${i}`, same);
  const kept = recent.all().reduce((sum, { messages }) => sum + messages.length, 0);
  assert.ok(kept <= 32, `${kept} are kept`);
  assert.ok(!recent.add(clock, 5, "old", same));
  assert.ok(!recent.add(clock, 7, "flood 0", same));
});

test("a slot of the buffer keeps only the messages of its latest Lamport time", () => {
  const clock = new LamportClock();
  const recent = new RecentMessages<string>(4);
  clock.witness(6);
  assert.ok(recent.add(clock, 6, "x", same));
  assert.ok(!recent.add(clock, 2, "y", same), "its slot has a later time");
  assert.ok(recent.add(clock, 3, "y", same));
});
