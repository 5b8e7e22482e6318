/**
 * An observation is what the model checker remembers about the past: the history variable, and the data that invariants
 * have collected. This file gives each distinct observation a small integer id, and caches the observation that follows
 * each event.
 */

import type { Process, Vocabulary } from "@quorate/kernel";

import { Interner } from "./interning.ts";
import type { SeenEvent } from "./locals.ts";
import type { Model } from "./model.ts";
import { brokenByRun, firstObservation, type Observation, observe } from "./observation.ts";

/** Upper limit for the number of events in a model. */
const MAX_EVENTS = 1 << 24;

export class Observations<V extends Vocabulary, P extends Process<V>, H> {
  private readonly model: Model<V, P, H>;
  private readonly seenEvents: Interner<SeenEvent<V, P>>;
  private readonly values: Interner<Observation<P, H>> = new Interner();
  private readonly steps = new Map<number, number>();
  /**
   * Caches the violated invariant for each observation id. An entry is null if no invariant is violated, and missing if
   * the observation has not been checked yet.
   */
  private readonly violations: (string | null)[] = [];

  constructor(model: Model<V, P, H>, seenEvents: Interner<SeenEvent<V, P>>) {
    this.model = model;
    this.seenEvents = seenEvents;
    this.values.intern(firstObservation(model));
  }

  at(number: number): Observation<P, H> {
    return this.values.at(number);
  }

  intern(value: Observation<P, H>): number {
    return this.values.intern(value);
  }

  after(number: number, seen: readonly number[]): number {
    let now = number;
    for (const event of seen) now = this.next(now, event);
    return now;
  }

  /** Returns the name of the invariant that the observation with this id violates. */
  broken(number: number): string | undefined {
    const known = this.violations[number];
    if (known !== undefined) return known ?? undefined;
    const broken = brokenByRun(this.model, this.values.at(number));
    this.violations[number] = broken ?? null;
    return broken;
  }

  private next(number: number, seen: number): number {
    const step = number * MAX_EVENTS + seen;
    let after = this.steps.get(step);
    if (after === undefined) {
      const { node, event } = this.seenEvents.at(seen);
      after = this.values.intern(observe(this.model, this.values.at(number), node, event));
      this.steps.set(step, after);
    }
    return after;
  }
}
