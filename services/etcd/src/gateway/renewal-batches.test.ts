import assert from "node:assert/strict";
import { test } from "node:test";

import { RenewalBatches } from "./renewal-batches.ts";

test("periodic lease renewals are batched, while a stream's first renewal or a rapid one flushes the batch at once", () => {
  let now = 0;
  const timers = new Set<() => void>();
  const after = (_: number, task: () => void) => {
    timers.add(task);
    return () => void timers.delete(task);
  };
  const batches = new RenewalBatches({ now: () => now, after });
  const streams = { a: batches.forStream(), b: batches.forStream() };
  let submitted = "";
  const renew = (...names: ("a" | "b")[]): string => {
    for (const name of names) streams[name](() => (submitted += name));
    return submitted;
  };
  assert.equal(renew("a", "b"), "ab");
  now = 5000;
  assert.deepEqual([renew("b", "a"), timers.size], ["ab", 1]);
  for (const timer of timers) timer();
  assert.equal(submitted, "abba");
  now = 10_000;
  assert.deepEqual([renew("a", "b", "b"), timers.size], ["abbaabb", 0]);
});
