/**
 * Runs the seeds of a test, and replays a failure before it reports it.
 *
 * A run depends on its seed, but also on what earlier runs have left in shared modules, such as a cached token. So the
 * first run of a process may differ from all later ones, and a seed that is repeated alone must find the same caches.
 */

import { EscapeError } from "./escapes.ts";
import { failureOf, repetitionWarning, SimulationFailure, unstartedFailure } from "./failure.ts";
import type { RecordedFault } from "./faults.ts";
import { recordingOrigins } from "./rejections.ts";
import { type Outcome, runOnce, type Scenario } from "./run.ts";
import { shrink, signatureOf } from "./shrink.ts";
import type { Detail } from "./world.ts";

/** The second seed and every hundredth one after it run twice, to notice a test that is not deterministic. */
const REPEAT_EVERY = 100;

export class Search {
  private readonly scenario: Scenario;
  private readonly beforeSeed: (seed: number) => void;
  /** The kinds of difference that we have warned of. A harmless difference in values must not hide one in timing. */
  private readonly warned = new Set<"values" | "timing">();
  /** The latest seed that has passed. */
  private passed: number | undefined;
  /** The first failure whose replay differed. It is reported only if no later seed gives one that does repeat. */
  private unrepeated: Outcome | undefined;
  /** The hosts that have listened in any run so far. */
  private readonly listened = new Set<string>();
  /** For each server that did not listen in some run, the seed of the latest such run. */
  private readonly unstarted = new Map<string, number>();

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
        // A single seed runs twice too, because its failure in a search may have needed warm caches.
        if (count === 1) await this.checkTwice(first);
        else if (i % REPEAT_EVERY === 1) await this.checkTwice(first + i, first + i - 1);
        // If seeds may not repeat, a failure's timeline cannot be recorded afterwards.
        else
          await this.check(
            first + i,
            i === 0 || this.warned.size > 0 || this.scenario.database ? "timeline" : "nothing",
          );
      }
    } catch (error) {
      if (error instanceof SimulationFailure || this.unrepeated === undefined) throw error;
    }
    this.throwUnrepeated();
    await this.checkServersStarted();
  }

  /**
   * Repeats one seed of a search. Its failure may depend on caches that earlier seeds have filled. The search's first
   * seed usually fills them all, so we begin by running just that seed beforehand. Only if the failure does not appear
   * then do we run all the earlier seeds.
   */
  async repeat(seed: number, first: number, count: number): Promise<void> {
    if (seed < first || seed >= first + count) return this.run(seed, 1);
    // The search runs its first seed again after the second one, and the failure may have needed those warm caches.
    if (seed === first) return this.run(seed, Math.min(count, 2));
    let failed: Outcome | undefined;
    for (let earlier = first; earlier < seed; earlier++) {
      this.beforeSeed(earlier);
      const outcome = await this.runSeed(earlier, "nothing");
      if (outcome.failure !== undefined) failed ??= outcome;
      if (earlier === first || earlier === seed - 1) await this.check(seed, "timeline");
      this.throwUnrepeated();
    }
    // The seed that the user has asked for passes, but the test must not pass if an earlier seed has failed.
    if (failed !== undefined) await this.report(failed);
    this.throwUnrepeated();
  }

  private throwUnrepeated(): void {
    const { unrepeated } = this;
    if (unrepeated !== undefined) throw failureOf(unrepeated, "different");
  }

  /**
   * Throws if a server has listened in no run. Clients in a simulation must tolerate failed requests, so a test whose
   * server never starts could otherwise pass without having tested anything.
   */
  private async checkServersStarted(): Promise<void> {
    for (const [name, seed] of this.unstarted) {
      if (this.listened.has(name)) continue;
      // In a search with few seeds, faults may have kept a correct server from starting, so we try once without them.
      const outcome = await this.runSeed(seed, "timeline", []);
      if (outcome.failure !== undefined) throw failureOf(outcome, "different");
      if (outcome.unstarted.includes(name)) throw unstartedFailure(name, outcome);
    }
  }

  private async runSeed(seed: number, detail: Detail, faults?: readonly RecordedFault[]): Promise<Outcome> {
    const outcome = await runOnce(this.scenario, seed, detail, faults);
    for (const name of outcome.listened) this.listened.add(name);
    for (const name of outcome.unstarted) this.unstarted.set(name, seed);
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

  /**
   * Warns if two runs of a seed differ.
   * @param between - The seed to run between them. A library such as nanoid may still hold random bytes from the first
   *   run. Unless another seed uses those up, it draws the same bytes again, issues an id twice, and fails a correct
   *   test.
   */
  private async checkTwice(seed: number, between?: number): Promise<void> {
    const run = async (): Promise<Outcome> => {
      if (between !== undefined) await this.check(between, "timeline");
      return this.check(seed, "timeline");
    };
    let [one, other] = [await this.check(seed, "timeline"), await run()];
    // The seed's first run may have filled a cache, which is no reason for a warning.
    if (one.schedule !== other.schedule) [one, other] = [other, await run()];
    const warning = repetitionWarning(one, other);
    const kind = one.schedule === other.schedule ? "values" : "timing";
    // The ids that PostgreSQL generates, and the times of its real clock, differ in every run, and the user can do
    // nothing about that.
    if (kind === "values" && this.scenario.database !== undefined) return;
    if (warning === undefined || this.warned.has(kind)) return;
    this.warned.add(kind);
    process.emitWarning(warning, "SimulationWarning");
  }

  /** Replays a failure. If it repeats, this shrinks it and throws its report. */
  private async report(failed: Outcome): Promise<void> {
    const { scenario, passed } = this;
    const { seed } = failed;
    const isSame = (outcome: Outcome): boolean => signatureOf(outcome) === signatureOf(failed);
    const repeated = await this.runSeed(seed, "timeline");
    if (!isSame(repeated)) return void (this.unrepeated ??= failed);
    // If a seed that has passed now fails too, a run has left state behind. With a real database that does not follow,
    // because the server may give a contended row to another statement this time.
    const mustPass = scenario.database === undefined && passed !== undefined && passed !== seed;
    if (mustPass && isSame(await this.runSeed(passed, "nothing"))) throw failureOf(failed, "leakedState");
    // Shrinking many faults takes many runs. If the test runner's timeout ends them, the user must still learn the
    // seed.
    if (repeated.injected.length > 1) console.error(`Seed ${seed} has failed. Looking for the faults that matter…`);
    const { faults, isComplete } = await shrink(scenario, repeated);
    const shrunk = await recordingOrigins(() => runOnce(scenario, seed, "trace", faults));
    if (!isSame(shrunk)) throw failureOf(repeated, "different");
    const replay = repeated.schedule === failed.schedule ? "same" : "similar";
    throw failureOf(shrunk, replay, { faultsBefore: repeated.injected.length, isComplete });
  }
}
