/**
 * Shrinks a failing run. It records the run and removes unnecessary decisions (`reduction.ts`).
 *
 * If many decisions remain, it tries the same scenario with other seeds and less randomness, and shrinks any short run
 * that fails in the same way. That can work where removing decisions does not. A recorded fault has a fixed time, and
 * misses its moment if the run changes, whereas a fault injector reacts to what the cluster does.
 */

import { invariant } from "@quorate/kernel";

import type { Cluster, Subject } from "../subject.ts";
import { type Entry, isDecision } from "./decision-log.ts";
import { type DecisionKind, decisionKindOf } from "./intervention.ts";
import { type Finding, type Outcome, play, type PlayOptions } from "./play.ts";
import { StepBudget } from "./step-budget.ts";
import { Reduction, type Recording, recordingOf } from "./reduction.ts";
import { LISTED, type Run } from "./run.ts";

export interface Shrunk {
  /** The shrunk run, as a list of decisions. It violates the same invariant as the original. */
  readonly run: Run;
  readonly finding: Finding;
  /** Number of decisions in the original run. `to` is the number in the shrunk run. */
  readonly from: number;
  readonly to: number;
  /** Number of replays that the shrinking took. `spent` is their total number of steps. */
  readonly replays: number;
  readonly spent: number;
}

export interface ShrinkOptions {
  /** Maximum number of steps of all replays. */
  readonly budget?: number;
}

const BUDGET = 10_000_000;
/** Shrinking also tries other seeds. It may spend at most 1/`OTHER_SEEDS_SHARE` of its step budget on them. */
const OTHER_SEEDS_SHARE = 10;
/** A failing run with at most this many decisions is small enough, so shrinking tries no other seeds. */
const FEW_DECISIONS = 10;
/** Maximum number of other seeds to try. */
const OTHER_SEEDS = 2_000;
/**
 * When shrinking tries another seed, it limits the new run's steps. The limit is this many times the steps of the
 * smallest failing run so far.
 */
const OTHER_STEPS_FACTOR = 2;
/**
 * When shrinking tries another seed, the run is allowed at least this many steps, unless the original failing run took
 * fewer.
 */
const OTHER_MIN_STEPS = 300;
/**
 * When shrinking tries other seeds, it turns off some kinds of randomness, such as message loss. It only does so for
 * kinds that occurred more than this many times, because a few decisions are easy to remove later.
 */
const RARE_DECISIONS = 20;

/**
 * Returns a run with as few decisions as possible that violates the same invariant as `run`.
 * @throws InvariantViolation if `run` does not fail, or a replay has another result.
 */
export function shrink(subject: Subject, run: Run, options: ShrinkOptions = {}): Shrunk {
  return new Shrinker(subject, run, options.budget ?? BUDGET).shrink();
}

/** Records a run and returns it as a list of its decisions. @throws InvariantViolation if it does not fail */
export function listed(subject: Subject, run: Run): { readonly run: Run; readonly outcome: Outcome } {
  const outcome = play(subject, run, { record: true });
  invariant(outcome.finding !== undefined, "only a failing run is recorded");
  return { run: recordingOf(run, outcome, outcome.finding).run, outcome };
}

class Shrinker {
  private readonly given: Run;
  private readonly cluster: Cluster;
  private readonly budget: number;
  private readonly stepBudget: StepBudget;
  /** The original failing run, recorded as a list of decisions. */
  private readonly found: Recording;
  private best: Recording;
  /**
   * Identifies the runs that have already been shrunk, by seed and number of steps, so that none is shrunk twice. Two
   * attempts give the same run if they differ only in a kind of randomness that never occurs.
   */
  private readonly reduced: Set<string> = new Set();

  constructor(subject: Subject, run: Run, budget: number) {
    this.given = run;
    this.cluster = subject.open(run.settings, run.bug);
    this.budget = budget;
    this.stepBudget = new StepBudget(subject, budget);
    const { run: list, outcome } = listed(subject, run);
    this.found = recordingOf(list, outcome, outcome.finding!);
    this.best = this.found;
    this.replay();
  }

  shrink(): Shrunk {
    this.best = this.reduce(this.found);
    // A livelock is only reported once the step budget is used up. No other seed could show it sooner, so do not try
    // any.
    const isEndless = this.found.finding.invariant === "livelock";
    if (this.given.scenario !== LISTED && !isEndless) this.tryOtherSeeds();
    this.replay();
    const { run, finding } = this.best;
    const { replays, spent } = this.stepBudget;
    const from = this.found.run.interventions.length;
    return { run, finding, from, to: run.interventions.length, replays, spent };
  }

  /**
   * Replays the smallest failing run from its list of decisions alone, and checks that the same violation occurs at the
   * same step.
   */
  private replay(): void {
    const { invariant: broken, step } = this.best.finding;
    const { finding } = this.stepBudget.play(this.best.run, {});
    invariant(finding?.invariant === broken && finding.step === step, "a recorded run can be replayed");
  }

  private reduce(recording: Recording): Recording {
    return new Reduction(this.stepBudget, this.cluster.nodes, recording).reduce();
  }

  /** Runs the scenario with other seeds and fewer random decisions, to find a run that can be shrunk further. */
  private tryOtherSeeds(): void {
    this.stepBudget.keep(Math.ceil(this.budget / OTHER_SEEDS_SHARE));
    const candidates = defaultedSets(this.found.entries);
    for (let i = 0; i < OTHER_SEEDS; i++) {
      for (const defaulted of candidates) {
        if (this.stepBudget.isSpent || this.best.run.interventions.length <= FEW_DECISIONS) return;
        this.trySeed({ ...this.given, seed: this.given.seed + i }, defaulted);
      }
    }
  }

  private trySeed(run: Run, defaulted: ReadonlySet<DecisionKind>): void {
    const { invariant: broken, step } = this.found.finding;
    const room = Math.max(OTHER_MIN_STEPS, this.best.finding.step * OTHER_STEPS_FACTOR);
    const options: PlayOptions = { defaulted, budget: Math.min(step, room) };
    const first = this.stepBudget.play(run, options).finding;
    const name = `${run.seed} ${first?.step}`;
    if (first?.invariant !== broken || this.reduced.has(name)) return;
    this.reduced.add(name);
    const outcome = this.stepBudget.play(run, { ...options, record: true });
    invariant(outcome.finding?.invariant === broken, "a repeated run has the same result");
    const small = this.reduce(recordingOf(run, outcome, outcome.finding));
    if (small.run.interventions.length < this.best.run.interventions.length) this.best = small;
  }
}

/**
 * Returns the sets of random choices to try turning off. Only kinds of choices that occur often in `entries` are
 * candidates. Each set contains all of them, all but one, all but two, or none.
 */
function defaultedSets(entries: readonly Entry[]): readonly ReadonlySet<DecisionKind>[] {
  const counts = new Map<DecisionKind, number>();
  for (const each of entries) {
    if (each.type === "action" || !isDecision(each)) continue;
    const kind = decisionKindOf(each);
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
  }
  const often = [...counts].flatMap(([kind, count]) => (count > RARE_DECISIONS ? [kind] : []));
  const without = (...kept: readonly DecisionKind[]): ReadonlySet<DecisionKind> =>
    new Set(often.filter((kind) => !kept.includes(kind)));
  const sets = [without(), ...often.map((one) => without(one))];
  for (const [i, one] of often.entries()) {
    for (const other of often.slice(i + 1)) sets.push(without(one, other));
  }
  return [...sets, without(...often)];
}
