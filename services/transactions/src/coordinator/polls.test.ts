import assert from "node:assert/strict";
import { test } from "node:test";

import { simulatePolls } from "./polls.fixture.ts";

test("the interval of polls doubles with each failure up to 30 s, and a success resets it", async () => {
  const failures = Array.from({ length: 6 }, () => false);
  assert.deepEqual(await simulatePolls([true, ...failures, true, false]), {
    gapsMs: [1000, 2000, 4000, 8000, 16_000, 30_000, 30_000, 1000, 2000],
    otherGapsMs: [1000],
    events: ["unreachable", "reachable", "unreachable", "reachable"],
  });
});
