import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { simulate } from "./simulate.ts";

// In the other order, a lock's expiry would always be noticed before the holder's next step, which hides a missing
// fence.
test("after a pause, timers fire in the order in which they became due, as in Node", () =>
  simulate({ seeds: 1, faults: [] }, async ({ host }) => {
    const fired: string[] = [];
    const worker = host("worker", () => {
      setTimeout(() => fired.push("expiry"), 5000);
      setTimeout(() => fired.push("work"), 200);
    });
    await sleep(100);
    worker.pause();
    await sleep(10_000);
    worker.resume();
    await sleep(1);
    assert.deepEqual(fired, ["work", "expiry"]);
  }));

// A connection delivers its data through timers of the host, so this order is also what keeps a watch's events in
// order.
test("a timer that is due exactly at the end of a pause fires after the events that waited during the pause", () =>
  simulate({ seeds: 1, faults: [] }, async ({ host }) => {
    const fired: string[] = [];
    const worker = host("worker", async () => {
      // The test starts its sleep first, so it resumes the worker in the same millisecond as "last", just before it.
      await sleep(50);
      setTimeout(() => fired.push("first"), 500);
      setTimeout(() => fired.push("last"), 1000 - performance.now());
    });
    setTimeout(() => worker.pause(), 100);
    await sleep(1000);
    worker.resume();
    await sleep(1);
    assert.deepEqual(fired, ["first", "last"]);
  }));
