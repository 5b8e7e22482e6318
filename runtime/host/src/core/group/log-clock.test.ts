import assert from "node:assert/strict";
import { test } from "node:test";

import { LogClock } from "./log-clock.ts";

test("if the log's timestamps are ahead, time continues from them until the node's clock has caught up", () => {
  let elapsedMs = 0;
  const clock = new LogClock({ now: () => elapsedMs, wallMs: () => 1_000_000 + elapsedMs });
  assert.equal(clock.now(999_000), 1_000_000);
  assert.equal(clock.now(1_005_000), 1_005_000);
  elapsedMs = 1000;
  assert.equal(clock.now(1_005_000), 1_005_990);
  assert.equal(clock.now(1_005_500), 1_005_990, "an earlier command does not set it back");
  assert.equal(clock.now(1_006_000), 1_006_000, "a later command sets it forward");
  elapsedMs = 11_000;
  assert.equal(clock.now(1_006_000), 1_015_900, "it continues without commands");
  elapsedMs = 600_000;
  assert.equal(clock.now(1_006_000), 1_600_000);
});
