/**
 * Reduces a failing run to the faults that matter, by delta debugging (Zeller and Hildebrandt, 2002): leave some faults
 * out, run the test again, and keep the smaller list if it still fails in the same way.
 *
 * The lab's own shrinker cannot do this job, because it replays runs synchronously.
 */

import type { Fault } from "./faults.ts";
import { type Outcome, runOnce, type Scenario } from "./run.ts";

/** Shrinking stops after this many runs, so that a slow test still reports its failure soon. */
const MOST_RUNS = 150;

/** Returns a short list of faults with which the seed of `failed` still fails in the same way. */
export async function shrink(scenario: Scenario, failed: Outcome): Promise<readonly Fault[]> {
  const signature = signatureOf(failed);
  let best = failed.injected.map(({ fault }) => fault);
  let runs = 0;
  const attempt = async (faults: Fault[]): Promise<boolean> => {
    if (runs++ >= MOST_RUNS) return false;
    const outcome = await runOnce(scenario, failed.seed, "nothing", faults);
    if (signatureOf(outcome) !== signature) return false;
    best = outcome.injected.map(({ fault }) => fault);
    return true;
  };
  for (let size = best.length; size >= 1;) {
    const before = best.length;
    for (let start = 0; start < best.length;)
      if (!(await attempt(best.toSpliced(start, size)))) start += size;
    // Removing one fault can make another unnecessary, so single faults are tried until none can go.
    if (size > 1 || best.length === before) size >>= 1;
  }
  return best;
}

/**
 * Identifies the way in which a run failed. We use the place that threw instead of the message, because a message often
 * contains values that change when a fault is removed.
 */
function signatureOf({ failure }: Outcome): string | undefined {
  if (failure === undefined) return undefined;
  const { name, stack } = Object(failure.error) as Partial<Error>;
  const frame = stack?.split("\n").find((line) => /^\s+at (?!.*node:)/.test(line));
  return frame === undefined ? String(failure.error) : `${name} ${frame}`;
}
