import assert from "node:assert/strict";
import { test } from "node:test";

import { SnapshotTurns } from "./snapshot-turns.ts";

const IDLE = { isDue: false, isPaused: false, isBehind: false };
const at = (now: number) => ({ self: "b", now, sendEagerly() {}, setTimer() {} });

test("replica-S31: a due checkpoint waits for a member that is pausing or has a lower id, but not for a silent one", () => {
  for (const [from, stage, isOwn] of [
    ["a", "due", false],
    ["c", "due", true],
    ["c", "pausing", false],
    ["a", "none", true],
  ] as const) {
    const turns = new SnapshotTurns();
    turns.update(at(0), { ...IDLE, isDue: true });
    assert.equal(turns.isOwn(at(100)), false);
    turns.onMessage(at(100), from, { type: "turn", stage, ticket: 1 });
    assert.deepEqual([turns.isOwn(at(300)), turns.isOwn(at(5000))], [isOwn, true]);
  }
});

test("replica-S31: a member that is due again queues behind one that has been waiting, whatever their ids", () => {
  const turns = new SnapshotTurns();
  turns.onMessage(at(0), "c", { type: "turn", stage: "due", ticket: 1 });
  turns.update(at(0), { ...IDLE, isDue: true });
  assert.equal(turns.isOwn(at(300)), false);
});

test("replica-S31: a turn lasts until the member has caught up, but at most twice as long as its pause", () => {
  for (const [behindUntilMs, endMs] of [
    [2500, 2700],
    [Infinity, 4000],
  ] as const) {
    const turns = new SnapshotTurns();
    let now = -100;
    do {
      now += 100;
      turns.update(at(now), { ...IDLE, isPaused: now <= 2000, isBehind: now < behindUntilMs });
    } while (turns.isActive);
    assert.equal(now, endMs);
  }
});
