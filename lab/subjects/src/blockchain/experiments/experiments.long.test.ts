/** Checks that our formulas give the published values, and that the measurements agree with the formulas. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { measuredSuccess, poissonSuccess, raceSuccess } from "./double-spend.ts";
import { runsWithFaulty } from "./one-third.ts";
import { maxStale, measureReorganisations } from "./reorganisations.ts";
import { measuredRevenue, selfishRevenue, selfishThreshold } from "./selfish-mining.ts";

const close = (a: number, b: number, tolerance: number): void => {
  assert.ok(Math.abs(a - b) <= tolerance, `${a} is not within ${tolerance} of ${b}`);
};

test("the formula for double spends gives the values in the Bitcoin paper", () => {
  for (const [share, confirmations, success] of [
    [0.1, 0, 1],
    [0.1, 1, 0.2045873],
    [0.1, 5, 0.0009137],
    [0.1, 10, 0.0000012],
    [0.3, 5, 0.1773523],
    [0.3, 25, 0.0006132],
    [0.3, 50, 0.0000006],
  ] as const) {
    close(poissonSuccess(share, confirmations), success, 5e-8);
  }
});

test("attackers win the race as often as the negative binomial distribution predicts", () => {
  for (const [share, confirmations, success] of [
    [0.1, 1, 0.2],
    [0.1, 2, 0.056],
    [0.1, 6, 0.0005914],
    [0.3, 3, 0.32616],
    [0.3, 10, 0.0651067],
  ] as const) {
    close(raceSuccess(share, confirmations), success, 5e-8);
    const deviation = Math.sqrt((success * (1 - success)) / 100_000);
    close(measuredSuccess(share, confirmations, 100_000, 1), success, 4 * deviation);
  }
});

test("the revenue of selfish mining follows equation 8, and exceeds the fair share above the threshold", () => {
  for (const [share, followers, revenue] of [
    [0.1, 0, 0.0356],
    [0.25, 0.5, 0.25],
    [1 / 3, 0, 1 / 3],
    [0.45, 1, 0.7094],
  ] as const) {
    close(selfishRevenue(share, followers), revenue, 5e-5);
    close(measuredRevenue(share, followers, 200_000, 1), revenue, 5e-3);
  }
  assert.deepEqual([0, 0.5, 1].map(selfishThreshold), [1 / 3, 1 / 4, 0]);
});

test("concurrently mined blocks become stale, at most as often as the bound predicts", () => {
  const { stale, byDepth } = measureReorganisations(0.2, 400, 1);
  close(stale, maxStale(0.2), 0.06);
  assert.ok(byDepth[0]! > byDepth[1]!);
});

test("two faulty validators of four can fork the chain, and one cannot", () => {
  assert.equal(runsWithFaulty(4, 1, 0, 5).forks, 0);
  assert.ok(runsWithFaulty(4, 2, 0, 5).forks > 0);
});
