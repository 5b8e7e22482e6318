import assert from "node:assert/strict";
import { test } from "node:test";

import { MemoryStore } from "../storage/memory-store.ts";
import { SigningGuard } from "./signing-guard.ts";

/** The time at which the new disk starts, in Unix seconds. */
const START = 1000;

function open(store = new MemoryStore(), address = "0xa"): Promise<SigningGuard> {
  return SigningGuard.open(store, address, START * 1000);
}

test("a key that is admitted after its node has started may sign the very next block", async () => {
  const guard = await open();
  assert.equal(guard.isSafeAfter({ height: 8, timestamp: START - 300 }, false), false);
  assert.equal(guard.isSafeAfter({ height: 9, timestamp: START + 1 }, true), true);
});

test("a key that was admitted within the blocks that its node has skipped must wait", async () => {
  const guard = await open();
  assert.equal(guard.isSafeAfter({ height: 0, timestamp: 0 }, false), false);
  assert.equal(guard.isSafeAfter({ height: 90, timestamp: START + 1 }, true), false);
});

test("the permission to sign survives a restart, but only for the key that received it", async () => {
  const store = new MemoryStore();
  await (await open(store)).release();
  assert.equal((await open(store)).isAbstaining, false);
  assert.equal((await open(store, "0xb")).isAbstaining, true);
});
