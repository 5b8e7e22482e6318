/**
 * Reduces a failing run to the faults that matter, by delta debugging (Zeller and Hildebrandt, 2002): leave some faults
 * out, run the test again, and keep the smaller list if it still fails in the same way.
 *
 * The lab's own shrinker cannot do this job, because it replays runs synchronously.
 */

import type { RecordedFault } from "./faults.ts";
import { withoutStarts } from "./modules.ts";
import { type Outcome, runOnce, type Scenario } from "./run.ts";

/** Shrinking stops after this many runs, so that a slow test still reports its failure soon. */
const MAX_RUNS = 300;
/**
 * With a real database, shrinking also stops after this many steps, because a run that hangs until its time limit takes
 * seconds.
 */
const MAX_DATABASE_STEPS = 60_000;
/** A fault that is shorter than this is not shortened further. */
const BRIEF_MS = 100;

/**
 * Returns a short list of brief faults with which the seed of `failed` still fails in the same way. `isComplete` is
 * false if the budget ran out before we had tried to remove each of them.
 */
export async function shrink(
  scenario: Scenario,
  failed: Outcome,
): Promise<{ faults: readonly RecordedFault[]; isComplete: boolean }> {
  const signature = signatureOf(failed);
  let best: readonly RecordedFault[] = failed.injected;
  let runs = 0;
  let stepsLeft = scenario.database === undefined ? Infinity : MAX_DATABASE_STEPS;
  const attempt = async (faults: readonly RecordedFault[]): Promise<boolean> => {
    // Without the removed faults, latencies differ, and a fault may miss a short window such as a call in flight. So we
    // also try injecting each fault 1 ms after the host's step that preceded it in the failing run.
    const prompt = faults.map((each) => ({ ...each, anchor: { ...each.anchor, afterMs: 1 } }));
    const variants = [
      [faults, "anchor"],
      [faults, "time"],
      [prompt, "anchor"],
    ] as const;
    for (const [listed, timing] of variants) {
      if (runs++ >= MAX_RUNS || stepsLeft <= 0) return false;
      const outcome = await runOnce(scenario, failed.seed, "nothing", listed, timing);
      stepsLeft -= outcome.steps;
      if (signatureOf(outcome) !== signature) continue;
      best = outcome.injected;
      return true;
    }
    return false;
  };
  for (let size = best.length; size >= 1;) {
    const before = best.length;
    for (let start = 0; start < best.length;) if (!(await attempt(best.toSpliced(start, size)))) start += size;
    // Removing one fault can make another unnecessary, so we keep trying to remove single faults until a whole pass
    // removes none.
    if (size > 1 || best.length === before) size >>= 1;
  }
  const isComplete = runs <= MAX_RUNS && stepsLeft > 0;
  // Shorter faults leave fewer retries in the timeline, and show roughly how long a fault has to last.
  for (let i = 0; i < best.length;) {
    const { fault, ...rest } = best[i]!;
    const halved = { ...rest, fault: { ...fault, forMs: fault.forMs >> 1 } };
    if (fault.forMs < BRIEF_MS || !(await attempt(best.with(i, halved)))) i++;
  }
  return { faults: best, isComplete };
}

/**
 * Identifies the way in which a run failed. We use the place that threw instead of the message, because a message often
 * contains values that change when a fault is removed.
 */
export function signatureOf({ failure }: Outcome): string | undefined {
  if (failure === undefined) return undefined;
  const { name, stack } = Object(failure.error) as Partial<Error>;
  const frame = stack?.split("\n").find((line) => /^\s+at (?!.*node:)/.test(line));
  return frame === undefined ? String(failure.error) : `${name} ${withoutStarts(frame)}`;
}
