import assert from "node:assert/strict";
import { test } from "node:test";

import { ClusterClock } from "./cluster-clock.ts";

const TRUE_MS = 1_800_000_000_000;
const HOUR_MS = 3_600_000;

/**
 * Creates n1's cluster clock and feeds it one probe reply from each peer. The arguments say how far each machine's
 * clock is ahead.
 */
function clockWith(ownAheadMs: number, ...peersAheadMs: readonly number[]) {
  const machine = { elapsedMs: 0, aheadMs: ownAheadMs };
  const clock = new ClusterClock("n1", {
    now: () => machine.elapsedMs,
    wallMs: () => TRUE_MS + machine.elapsedMs + machine.aheadMs,
  });
  peersAheadMs.forEach((aheadMs, at) => clock.record(`n${at + 2}`, TRUE_MS + aheadMs, 0));
  return { clock, machine };
}

test("one wrong clock of three, four or five has no effect, and is reported as wrong", () => {
  for (const size of [3, 4, 5]) {
    for (let wrong = 0; wrong < size; wrong++) {
      for (const errorMs of [HOUR_MS, -HOUR_MS]) {
        const errors = Array.from({ length: size }, (_, at) => (at === wrong ? errorMs : 0));
        const { clock } = clockWith(errors[0]!, ...errors.slice(1));
        assert.equal(clock.wallMs(), TRUE_MS);
        assert.deepEqual([...clock.offsets().values()], errors);
      }
    }
  }
});

test("with two members, the cluster uses the earlier of their clocks", () => {
  assert.equal(clockWith(HOUR_MS, 0).clock.wallMs(), TRUE_MS);
  assert.equal(clockWith(0, HOUR_MS).clock.wallMs(), TRUE_MS);
});

test("a jump of this node's clock is outvoted at once, without new readings from its peers", () => {
  const { clock, machine } = clockWith(0, 0, 0);
  machine.elapsedMs = 500;
  machine.aheadMs = HOUR_MS;
  assert.equal(clock.wallMs(), TRUE_MS + 500);
});

test("a slow echo or a delayed probe makes no clock seem wrong", () => {
  const { clock } = clockWith(0);
  clock.record("n2", TRUE_MS - 5000, 5001);
  clock.record("n2", TRUE_MS - 9000);
  assert.equal(clock.wallMs(), TRUE_MS);
  clock.record("n3", TRUE_MS - 9000);
  assert.deepEqual(Object.fromEntries(clock.offsets()), { n1: 0, n2: 0 });
});

test("the clocks of silent and of former members are forgotten", () => {
  const { clock, machine } = clockWith(HOUR_MS, 0, 0);
  clock.retain(new Set(["n2"]));
  assert.deepEqual([...clock.offsets().keys()], ["n1", "n2"]);
  machine.elapsedMs = 61_000;
  clock.retain(new Set(["n2"]));
  assert.ok(clock.isUnchecked);
});
