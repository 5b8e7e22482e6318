/**
 * Mutation testing for the simulator. A known bug is planted in a production class, and the simulator must find it
 * within a budget of events. That a correct protocol passes a test proves little unless the same test fails for these
 * bugs.
 */

import { runOfSeed } from "../run/seeds.ts";
import { type Finding, play } from "../run/play.ts";
import type { Run } from "../run/run.ts";
import { shrink, type Shrunk } from "../run/shrink.ts";
import type { Bug, Subject } from "../subject.ts";

export interface ExamOptions {
  /** Maximum number of simulated events to spend on finding one bug, summed over all its scenarios. */
  readonly budget?: number;
  /** Maximum number of events to spend on shrinking the failing run. With 0, the run is not shrunk. */
  readonly shrinkBudget?: number;
  /** The first seed. Default 1; tests use a seed that is known to find the bug. */
  readonly firstSeed?: number;
}

/** Number of extra runs after a bug has been found. They look for a shorter failing run, which is easier to read. */
const MORE_RUNS = 40;

export const EXAM_BUDGET = 5_000_000;

/** The result for one planted bug. */
export interface ExamResult {
  readonly bug: Bug;
  /** Number of events until the bug was found, or until the budget was spent. */
  readonly events: number;
  readonly found: Found | undefined;
}

export interface Found {
  readonly run: Run;
  readonly finding: Finding;
  readonly runs: number;
  /** Whether the violated invariant is one of those that the bug is expected to break. */
  readonly expected: boolean;
  readonly shrunk: Shrunk | undefined;
}

/** Searches for one planted bug. It simulates the bug's scenarios in turn, with increasing seeds. */
export function examine(subject: Subject, bug: Bug, options: ExamOptions = {}): ExamResult {
  const { budget = EXAM_BUDGET, shrinkBudget = 0, firstSeed = 1 } = options;
  let events = 0;
  for (let runs = 0; events < budget; runs++) {
    const run = runOf(subject, bug, firstSeed, runs);
    const { finding, steps } = play(subject, run);
    events += steps;
    if (finding === undefined) continue;
    const expected = bug.breaks.includes(finding.invariant);
    const found = { run, finding, runs: runs + 1, expected, shrunk: undefined };
    if (shrinkBudget === 0) return { bug, events, found };
    const shortest = shortestOf(subject, bug, found, firstSeed);
    const shrunk = shrink(subject, shortest, { budget: shrinkBudget });
    return { bug, events, found: { ...found, shrunk } };
  }
  return { bug, events, found: undefined };
}

/**
 * Returns the `nth` run to try when searching for a planted bug. The runs cycle through the bug's scenarios, with
 * increasing seeds.
 */
function runOf(subject: Subject, bug: Bug, firstSeed: number, nth: number): Run {
  const scenario = bug.scenarios[nth % bug.scenarios.length]!;
  const seed = firstSeed + Math.floor(nth / bug.scenarios.length);
  return runOfSeed(subject, seed, { given: bug.settings ?? {}, scenario, bug: bug.name });
}

/**
 * After a bug has been found, tries `MORE_RUNS` further runs. Returns the shortest run that violates the same
 * invariant.
 */
function shortestOf(subject: Subject, bug: Bug, found: Found, firstSeed: number): Run {
  let { run, finding } = found;
  for (let nth = found.runs; nth < found.runs + MORE_RUNS; nth++) {
    const other = runOf(subject, bug, firstSeed, nth);
    // Limit this run to the length of the shortest failing run so far. If it hits the limit, it reports that instead of
    // the bug's invariant, so the next line skips it.
    const sooner = play(subject, other, { budget: finding.step }).finding;
    if (sooner?.invariant !== finding.invariant) continue;
    run = other;
    finding = sooner;
  }
  return run;
}
