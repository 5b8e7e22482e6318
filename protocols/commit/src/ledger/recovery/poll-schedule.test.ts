import assert from "node:assert/strict";
import { test } from "node:test";

import { TestInstance } from "../instance.fixture.ts";
import { Future, wait } from "../task.ts";
import { RECOVERY_DEFAULTS } from "./options.ts";
import { type ParticipantPoller, PollSchedule } from "./poll-schedule.ts";

/** Polls for two minutes, with sweeps that never end. Returns the `isSafe` function of each sweep that has begun. */
function slowSweeps(maySweep: () => boolean): readonly (() => boolean)[] {
  const instance = new TestInstance();
  const sweeps: (() => boolean)[] = [];
  const poller: ParticipantPoller = {
    poll: () => wait(Future.of(undefined)),
    sweep: (isSafe) => (sweeps.push(isSafe), wait(new Future<void>())),
    successor: () => poller,
    mayNeedOldDecision: () => false,
  };
  const schedule = new PollSchedule({
    ...RECOVERY_DEFAULTS,
    sweepMs: 100_000,
    timers: instance,
    newPoller: () => poller,
    maySweep,
    onEvent: () => {},
  });
  for (let second = 0; second < 120; second++) {
    schedule.tick(["orders"]);
    instance.pass(1000);
  }
  return sweeps;
}

test("polls begin no second sweep while one is running", () => {
  assert.equal(slowSweeps(() => true).length, 1);
});

test("a running sweep must stop once a participant may need an old decision", () => {
  let maySweep = true;
  const isSafe = slowSweeps(() => maySweep).at(-1)!;
  assert.equal(isSafe(), true);
  maySweep = false;
  assert.equal(isSafe(), false);
});
