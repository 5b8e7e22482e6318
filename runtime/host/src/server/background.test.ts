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

test("a group is not idle because a long slice has blocked it, and the pause is limited", () => {
  assert.equal(pauseAfter([{ idleMs: 1001 }], 1000), 20);
});
