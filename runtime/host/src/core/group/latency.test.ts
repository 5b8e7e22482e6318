import assert from "node:assert/strict";
import { test } from "node:test";

import { LatencySamples } from "./latency.ts";

test("one command at a time is timed, and one without a response is given up", () => {
  const latencies = new LatencySamples();
  const first = latencies.begin(0)!;
  assert.equal(latencies.begin(5000), undefined);
  const second = latencies.begin(10_000)!;
  second(true);
  first(false);
  assert.equal(latencies.take().length, 1);
  assert.deepEqual(latencies.take(), []);
});
