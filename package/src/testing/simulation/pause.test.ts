import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { simulate } from "./simulate.ts";

// In the other order, a lock's expiry would always be noticed before the holder's next step, which hides a missing fence.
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
