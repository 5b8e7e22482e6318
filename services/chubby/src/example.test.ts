import assert from "node:assert/strict";
import { test } from "node:test";

import { startCell } from "./cell.fixture.ts";
import { Chubby } from "./client/index.ts";

test("the election in the README has one leader at a time", async (t) => {
  const endpoints = [await startCell(t)];
  const leaders: string[] = [];
  const run = async (): Promise<void> => {
    const leadFor = async (ms: number, sequencer: string): Promise<void> => {
      leaders.push(sequencer);
      await new Promise((resolve) => setTimeout(resolve, ms));
      if (leaders.filter((each) => each === sequencer).length > 1) await cell.close();
    };
    // region: election
    const cell = new Chubby({ endpoints });
    for (;;) {
      const lock = await cell.lock("/services/reports/leader");
      while (lock.isHeld) await leadFor(100, lock.sequencer);
    }
    // endregion
  };
  // Each of the two clients leads twice for 100 ms, and then closes.
  const ends = await Promise.allSettled([run(), run()]);
  assert.deepEqual(
    ends.map((end) => (end.status === "rejected" ? (end.reason as Error).message : "")),
    ["the client is closed", "the client is closed"],
  );
  const [first = "", second = ""] = new Set(leaders);
  assert.deepEqual(leaders, [first, first, second, second]);
});
