import assert from "node:assert/strict";
import { test } from "node:test";

import { pauseAfter } from "./background.ts";

const BUSY = { idleMs: 1 };
const IDLE = { idleMs: 50 };

test("background work does not pause while all groups are idle", () => {
  assert.equal(pauseAfter([IDLE, IDLE], 0.5), 0);
});

test("background work takes a fifth of the time while one group is busy", () => {
  assert.equal(pauseAfter([IDLE, BUSY], 0.5), 2);
  assert.equal(pauseAfter([BUSY], 2), 8);
});

test("a group that a long slice has blocked still counts as busy, and the pause has an upper limit", () => {
  assert.equal(pauseAfter([{ idleMs: 1001 }], 1000), 20);
});
