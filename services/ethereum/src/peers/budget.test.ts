import assert from "node:assert/strict";
import { test } from "node:test";

import { Budget } from "./budget.ts";

test("clients take turns, and together get only their share of the time and the bandwidth", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let nowMs = 0;
  const budget = new Budget({ share: 0.25, bytesPerSecond: 1000 }, () => nowMs);
  const done = { busy: 0, modest: 0 };
  const step = (client: keyof typeof done) => () => {
    done[client]++;
    // Each step costs 10 ms: 5 ms of time, and bytes that are worth as much.
    nowMs += 5;
    budget.chargeBytes(20);
    return true;
  };
  for (let i = 0; i < 50; i++) budget.run("busy", step("busy"));
  const burst = done.busy;
  budget.run("modest", step("modest"));
  const endMs = nowMs + 40_000;
  while (nowMs < endMs) {
    nowMs++;
    t.mock.timers.tick(1);
  }
  assert.ok(burst < 35, `${burst} steps ran at once`);
  assert.ok(Math.abs(done.modest - 500) < 10 && Math.abs(done.busy - burst - 500) < 10, JSON.stringify(done));
});
