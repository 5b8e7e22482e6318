import assert from "node:assert/strict";
import { test } from "node:test";

import { connect } from "../index.ts";
import { MemoryStore } from "./memory.ts";

test("reads share round trips whatever their timeouts, and none gets a much longer timeout than its own", async (t) => {
  await using q = connect("memory://mixed-timeouts");
  await q.get("loaded");
  const call = t.mock.method(MemoryStore.prototype, "call");
  const timeouts = (n: number) => [undefined, 30_000 + n, Infinity][n % 3];
  await Promise.all(Array.from({ length: 1800 }, (_, n) => q.get("a", { timeoutMs: timeouts(n) })));
  const kindOf = (timeoutMs = 0) => (timeoutMs <= 10_000 ? "default" : timeoutMs < Infinity ? "long" : "none");
  assert.deepEqual(
    call.mock.calls.map(({ arguments: [, , { timeoutMs }] }) => kindOf(timeoutMs)),
    ["default", "long", "none", "default", "long", "none"],
  );
});
