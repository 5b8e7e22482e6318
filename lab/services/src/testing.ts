/** The standard tests that every simulated service runs. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { bugProblem, play, RunDigest, runOfSeed, seedsProblem, type Settings, type Subject } from "@quorate/lab";

/**
 * Tests that random simulation runs keep the service's guarantees, that a run is repeatable, and that each deliberately
 * planted bug is found.
 * @param usual - The number of runs unless `QUORATE_SEEDS` is set. Together, these runs must reach every situation in
 *   the service's `marks`.
 * @param firstSeeds - For bugs that take too long to find from seed 1, the seed at which the search starts instead.
 */
export function testService(
  subject: Subject,
  usual: number,
  firstSeeds: { readonly [bug: string]: number } = {},
): void {
  const seeds = Number(process.env["QUORATE_SEEDS"] ?? usual);
  void test(`${subject.name} keeps its guarantees in ${seeds} runs (QUORATE_SEEDS=${seeds})`, () => {
    assert.equal(seedsProblem(subject, seeds, seeds >= usual), undefined);
  });
  void test(`a run of ${subject.name} depends only on its seed`, () => {
    const run = runOfSeed(subject, 1, { given: {}, scenario: "crash-unsynced", safetyMs: 4000 });
    const [first, second] = [new RunDigest(), new RunDigest()].map((spectator) => {
      play(subject, run, { spectator });
      return spectator.text;
    });
    assert.equal(first, second);
  });
  for (const bug of subject.bugs) {
    void test(`exam of ${subject.name}: ${bug.name} (${bug.sentence})`, () => {
      assert.equal(bugProblem(subject, bug, firstSeeds[bug.name]), undefined);
    });
  }
}

/**
 * Tests that a service with large values keeps its guarantees, and repairs the values, while different values are
 * damaged on all nodes at once.
 */
export function testDamagedValues(subject: Subject, usual: number): void {
  testSettings(subject, usual, { damagePermille: 50 });
}

/**
 * Tests that the guarantees hold in simulations with the `given` settings. Use it for settings that the random choice
 * never picks.
 */
export function testSettings(subject: Subject, usual: number, given: Settings): void {
  const seeds = Number(process.env["QUORATE_SEEDS"] ?? usual);
  const text = Object.entries(given).map(([name, value]) => `${name}=${value}`);
  void test(`${subject.name} keeps its guarantees in ${seeds} runs with ${text.join()}`, () => {
    assert.equal(seedsProblem(subject, seeds, false, given), undefined);
  });
}
