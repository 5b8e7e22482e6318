/**
 * Runs the seeds of a test, and replays a failure before it reports it.
 *
 * A run depends on its seed, but also on what earlier runs have left in shared modules, such as a cached token. So the
 * first run of a process may differ from all later ones, and a seed that is repeated alone must get the same past.
 */

import { EscapeError } from "./escapes.ts";
import { failureOf, repetitionWarning, SimulationFailure } from "./failure.ts";
import { type Outcome, runOnce, type Scenario } from "./run.ts";
import { shrink, signatureOf } from "./shrink.ts";
import type { Detail } from "./world.ts";

/** The first seed and every hundredth one run twice, to notice a test that is not deterministic. */
const REPEAT_EVERY = 100;

export class Search {
  private readonly scenario: Scenario;
  private readonly beforeSeed: (seed: number) => void;
  private hasWarned = false;
  /** The latest seed that has passed. */
  private passed: number | undefined;
  /** The first failure whose replay differed. It is reported only if no later seed gives one that does repeat. */
  private unrepeated: SimulationFailure | undefined;

  /** @param beforeSeed - Throws if the search must end. */
  constructor(scenario: Scenario, beforeSeed: (seed: number) => void) {
    this.scenario = scenario;
    this.beforeSeed = beforeSeed;
  }

  /** @throws SimulationFailure */
  async run(first: number, count: number): Promise<void> {
    try {
      for (let i = 0; i < count; i++) {
        this.beforeSeed(first + i);
        if (i % REPEAT_EVERY === 0) await this.checkTwice(first + i);
        // If seeds may not repeat, a failure's timeline cannot be recorded afterwards.
        else await this.check(first + i, this.hasWarned || this.scenario.database ? "timeline" : "nothing");
      }
    } catch (error) {
      if (error instanceof SimulationFailure || this.unrepeated === undefined) throw error;
    }
    if (this.unrepeated !== undefined) throw this.unrepeated;
  }

  /**
   * Repeats one seed of a search. The search's first seed usually fills all caches, so we try that short past first. Only
   * if the seed then passes do we run all the seeds before it.
   */
  async repeat(seed: number, first: number, count: number): Promise<void> {
    if (seed <= first || seed >= first + count) return this.run(seed, 1);
    for (let earlier = first; earlier < seed; earlier++) {
      this.beforeSeed(earlier);
      await this.runSeed(earlier, "nothing");
      if (earlier === first || earlier === seed - 1) await this.check(seed, "timeline");
      if (this.unrepeated !== undefined) throw this.unrepeated;
    }
  }

  private async runSeed(seed: number, detail: Detail): Promise<Outcome> {
    const outcome = await runOnce(this.scenario, seed, detail);
    const error = outcome.failure?.error;
    // An escape is reported at once, because more runs would only repeat its effects on the real world.
    if (error instanceof EscapeError) throw new SimulationFailure(`Seed ${seed}: ${error.message}`, outcome);
    return outcome;
  }

  /** Runs a seed, and throws if it has a failure that repeats. */
  private async check(seed: number, detail: Detail): Promise<Outcome> {
    const outcome = await this.runSeed(seed, detail);
    if (outcome.failure === undefined) this.passed = seed;
    else await this.report(outcome);
    return outcome;
  }

  private async checkTwice(seed: number): Promise<void> {
    const run = (): Promise<Outcome> => this.runSeed(seed, "timeline");
    let [one, other] = [await this.check(seed, "timeline"), await run()];
    if (other.failure !== undefined) {
      // This may be no fault of the code: a library that still holds random numbers from the first run draws the same
      // ones again, and issues an id twice. Another seed in between uses those numbers up.
      await this.runSeed(seed + 1, "nothing");
      await this.check(seed, "timeline");
    }
    if (one.schedule !== other.schedule) [one, other] = [other, await run()];
    const warning = repetitionWarning(one, other);
    if (warning === undefined || this.hasWarned) return;
    this.hasWarned = true;
    process.emitWarning(warning, "SimulationWarning");
  }

  /** Replays a failure. If it repeats, this shrinks it and throws its report. */
  private async report(failed: Outcome): Promise<void> {
    const { scenario, passed } = this;
    const { seed, injected } = failed;
    const isSame = (outcome: Outcome): boolean => signatureOf(outcome) === signatureOf(failed);
    const repeated = await this.runSeed(seed, "timeline");
    if (!isSame(repeated)) return void (this.unrepeated ??= failureOf(failed, injected.length, "different"));
    if (passed !== undefined && passed !== seed && isSame(await this.runSeed(passed, "nothing")))
      throw failureOf(failed, injected.length, "spoiled");
    const shrunk = await runOnce(scenario, seed, "trace", await shrink(scenario, repeated));
    if (!isSame(shrunk)) throw failureOf(repeated, repeated.injected.length, "different");
    throw failureOf(shrunk, repeated.injected.length, repeated.schedule === failed.schedule ? "same" : "similar");
  }
}
