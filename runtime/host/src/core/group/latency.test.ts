import assert from "node:assert/strict";
import { test } from "node:test";

import { LatencySamples } from "./latency.ts";

test("only one command is timed at once, and its sample is abandoned if no response arrives", () => {
  const latencies = new LatencySamples();
  const first = latencies.begin(0)!;
  assert.equal(latencies.begin(5000), undefined);
  const second = latencies.begin(10_000)!;
  second(true);
  first(false);
  assert.equal(latencies.take().length, 1);
  assert.deepEqual(latencies.take(), []);
});
