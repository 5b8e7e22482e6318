/** A source of choices that is random except for some kinds of decisions, which get their default results. */

import { type Choices, LOST } from "../simulator/choices.ts";
import type { DecisionKind } from "./intervention.ts";
import { DefaultChoices } from "./listed-choices.ts";

/**
 * Makes the simulator's choices at random, except for the kinds in `defaulted`, which get their default results. It
 * draws a number from `seeded` even for those, so that the other choices keep the random numbers that they would have
 * had.
 */
export class DefaultedChoices implements Choices {
  private readonly seeded: Choices;
  private readonly defaults: Choices;
  private readonly defaulted: ReadonlySet<DecisionKind>;

  constructor(size: number, seeded: Choices, defaulted: ReadonlySet<DecisionKind>) {
    this.seeded = seeded;
    this.defaults = new DefaultChoices(size);
    this.defaulted = defaulted;
  }

  message(from: number, to: number, crowded: boolean, now: number): number {
    const delay = this.seeded.message(from, to, crowded, now);
    const defaults = this.defaults.message(from, to, crowded, now);
    return this.defaulted.has(delay === LOST ? "loss" : "message") ? defaults : delay;
  }

  copy(from: number, to: number): number {
    return this.pick("copy", this.seeded.copy(from, to), this.defaults.copy(from, to));
  }

  jitter(node: number, timer: string, range: number): number {
    const seeded = this.seeded.jitter(node, timer, range);
    return this.pick("timer", seeded, this.defaults.jitter(node, timer, range));
  }

  write(node: number): number {
    return this.pick("write", this.seeded.write(node), this.defaults.write(node));
  }

  losesCheckpoint(node: number): boolean {
    const seeded = this.seeded.losesCheckpoint(node);
    return this.pick("unfinished", seeded, this.defaults.losesCheckpoint(node));
  }

  busy(node: number): boolean {
    return this.pick("busy", this.seeded.busy(node), this.defaults.busy(node));
  }

  choice(node: number, count: number): number {
    return this.pick("choice", this.seeded.choice(node, count), this.defaults.choice(node, count));
  }

  kept(node: number, unsynced: number): number {
    return this.pick("kept", this.seeded.kept(node, unsynced), this.defaults.kept(node, unsynced));
  }

  hint(node: number, gone: number): number {
    return this.pick("hint", this.seeded.hint(node, gone), this.defaults.hint(node, gone));
  }

  rate(node: number): number {
    return this.pick("rate", this.seeded.rate(node), this.defaults.rate(node));
  }

  offset(node: number): number {
    return this.pick("offset", this.seeded.offset(node), this.defaults.offset(node));
  }

  calm(): void {
    this.seeded.calm();
  }

  private pick<T>(kind: DecisionKind, seeded: T, defaults: T): T {
    return this.defaulted.has(kind) ? defaults : seeded;
  }
}
