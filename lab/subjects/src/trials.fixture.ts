/**
 * The tests that every simulated protocol has: random runs must keep its invariants, and its planted bugs must be
 * found.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { bugProblem, seedsProblem, type Subject } from "@quorate/lab";

/**
 * Tests that random runs keep a protocol's invariants. The number of runs is `QUORATE_SEEDS`, or else `usual`, which
 * must be enough to reach every coverage point (mark).
 */
export function testInvariants(subject: Subject, usual: number): void {
  const seeds = Number(process.env["QUORATE_SEEDS"] ?? usual);
  test(`${subject.name} keeps its invariants in ${seeds} runs (QUORATE_SEEDS=${seeds})`, () => {
    assert.equal(seedsProblem(subject, seeds, seeds >= usual), undefined);
  });
}

/**
 * Tests that the simulator finds each of a protocol's planted bugs.
 * @param firstSeeds - The seed at which to begin, for bugs that a search from seed 1 finds late. After a change to the
 *   protocol, such a seed may no longer find its bug. The search then continues from there, and you should update the
 *   seed (`quorate exam NAME --no-shrink` prints them).
 */
export function testPlantedBugs(subject: Subject, firstSeeds: { readonly [bug: string]: number } = {}): void {
  for (const bug of subject.bugs) {
    test(`exam of ${subject.name}: ${bug.name} (${bug.sentence})`, () => {
      assert.equal(bugProblem(subject, bug, firstSeeds[bug.name]), undefined);
    });
  }
}
