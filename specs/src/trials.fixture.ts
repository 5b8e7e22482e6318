/** Tests that every subject has: random runs keep its invariants, and its planted bugs are found. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { bugProblem, seedsProblem, type Subject } from "@quorate/lab";

/** Number of random runs: `QUORATE_SEEDS`, or `usual`, which reaches every mark of the subject. */
export function testInvariants(subject: Subject, usual: number): void {
  const seeds = Number(process.env["QUORATE_SEEDS"] ?? usual);
  test(`${subject.name} keeps its invariants in ${seeds} runs (QUORATE_SEEDS=${seeds})`, () => {
    assert.equal(seedsProblem(subject, seeds, seeds >= usual), undefined);
  });
}

/**
 * @param firstSeeds - The first seeds that find bugs which a search from seed 1 finds late. After a change of the
 * protocol they may no longer find them. The search continues from there, and the seeds should be updated (`quorate
 * exam NAME --no-shrink` prints them).
 */
export function testPlantedBugs(
  subject: Subject,
  firstSeeds: { readonly [bug: string]: number } = {},
): void {
  for (const bug of subject.bugs) {
    test(`exam of ${subject.name}: ${bug.name} (${bug.sentence})`, () => {
      assert.equal(bugProblem(subject, bug, firstSeeds[bug.name]), undefined);
    });
  }
}
