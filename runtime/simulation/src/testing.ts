/** The tests of every simulated service. */

import assert from "node:assert/strict";
import { test } from "node:test";

import {
  bugProblem,
  play,
  RunDigest,
  runOfSeed,
  seedsProblem,
  type Settings,
  type Subject,
} from "@quorate/lab";

/**
 * Tests that random runs keep the guarantees, that a run can be repeated, and that each planted bug is found.
 *
 * @param usual - Number of runs without `QUORATE_SEEDS`. They must reach every mark.
 * @param firstSeeds - Where the search begins, for bugs that are found late from seed 1.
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

/** For a service with large values: it keeps its guarantees, and repairs them, while different ones are damaged on all nodes at once. */
export function testDamagedValues(subject: Subject, usual: number): void {
  testSettings(subject, usual, { damagePermille: 50 });
}

/** Tests that runs keep the guarantees with settings that seeds do not select. */
export function testSettings(subject: Subject, usual: number, given: Settings): void {
  const seeds = Number(process.env["QUORATE_SEEDS"] ?? usual);
  const text = Object.entries(given).map(([name, value]) => `${name}=${value}`);
  void test(`${subject.name} keeps its guarantees in ${seeds} runs with ${text.join()}`, () => {
    assert.equal(seedsProblem(subject, seeds, false, given), undefined);
  });
}
