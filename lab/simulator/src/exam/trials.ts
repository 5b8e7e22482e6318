/**
 * The standard checks that every simulated protocol's tests use. Each returns a description of the problem, or
 * `undefined`.
 */

import { runOfSeed, Tally } from "../run/seeds.ts";
import { play } from "../run/play.ts";
import { encodeRun } from "../run/run.ts";
import type { Bug, Settings, Subject } from "../subject.ts";
import { examine } from "./exam.ts";

/**
 * Simulates seeds 1 to `seeds`, and checks that no invariant is violated. With `needsMarks`, it also checks that each
 * of the protocol's coverage points is reached by some seed.
 */
export function seedsProblem(
  subject: Subject,
  seeds: number,
  needsMarks: boolean,
  given: Settings = {},
): string | undefined {
  const tally = new Tally();
  for (let seed = 1; seed <= seeds; seed++) {
    const run = runOfSeed(subject, seed, { given });
    const outcome = play(subject, run, { freeze: seed % 4 === 0 });
    tally.add(outcome);
    const { finding } = outcome;
    if (finding === undefined) continue;
    return `${finding.invariant}: ${finding.text}; quorate replay ${encodeRun(run, subject)}`;
  }
  const unreached = needsMarks ? tally.unreached(subject) : [];
  return unreached.length === 0 ? undefined : `no run has reached ${unreached.join(", ")}`;
}

/**
 * Checks that the simulator finds a planted bug, and that the violated invariant is one that the bug is expected to
 * break.
 */
export function bugProblem(subject: Subject, bug: Bug, firstSeed: number = 1): string | undefined {
  const { found, events } = examine(subject, bug, { firstSeed });
  if (found === undefined) return `not found in ${events} events`;
  return found.expected ? undefined : `found as ${found.finding.invariant}: ${found.finding.text}`;
}
