/** Represents the model's states as small integers, which are fast to compare and need little memory. */

import type { Model } from "./model.ts";
import { ANYTHING, BLIND, type Effect } from "./timeline.ts";

/** Returned by {@link States.after} if the operation's result is impossible in the given state. */
export const REFUSED = -1;
/** A placeholder for a state that does not matter, because it is overwritten before any result depends on it. */
export const BLANK = -2;

/**
 * Gives an id to each distinct state of the model. It also caches which state results when an operation's effect is
 * applied to a state.
 */
export class States<State, Op> {
  readonly initial: number;
  private readonly model: Model<State, Op>;
  private readonly effects: number;
  private readonly states: State[] = [];
  /** Maps a hash to the id of the first state with that hash. `next` links the states that share a hash. */
  private readonly first = new Map<number, number>();
  private readonly next: number[] = [];
  /** Caches the id of the next state for each pair of a state and an effect. */
  private readonly steps = new Map<number, number>();

  /** @param effects - Number of distinct effects among the history's operations. */
  constructor(model: Model<State, Op>, effects: number) {
    this.model = model;
    this.effects = effects;
    this.initial = this.idOf(model.initial);
  }

  /** The state after an effect, or {@link REFUSED}. */
  after(state: number, effect: Effect<Op>): number {
    if (state === BLANK) {
      if (effect.needs === BLIND) return this.after(this.initial, effect);
      return effect.needs === ANYTHING && effect.grows ? BLANK : REFUSED;
    }
    const step = state * this.effects + effect.id;
    let after = this.steps.get(step);
    if (after === undefined) {
      const result = this.model.apply(this.states[state]!, effect.op);
      after = result === undefined ? REFUSED : this.idOf(result);
      this.steps.set(step, after);
    }
    return after;
  }

  /** Whether a state explains the result of an operation that only reads. */
  accepts(state: number, effect: Effect<Op>): boolean {
    return state !== BLANK && this.model.apply(this.states[state]!, effect.op) !== undefined;
  }

  /**
   * Whether the model implements `reaches`. If it does not, {@link reaches} cannot rule out any of the model's states.
   */
  get comparesReach(): boolean {
    return this.model.reaches !== undefined;
  }

  /**
   * Returns whether an operation with this `effect` could get its result from the overwrite `reset`, followed by any
   * number of appends or similar operations.
   */
  leadsTo(reset: Effect<Op>, effect: Effect<Op>): boolean {
    const left = this.model.leaves?.(reset.op);
    return left === undefined || this.model.reaches?.(left, effect.op) !== false;
  }

  /** Returns whether growing operations, such as appends, can lead from `state` to a state that accepts `effect`. */
  reaches(state: number, effect: Effect<Op>): boolean {
    return state !== BLANK && this.model.reaches?.(this.states[state]!, effect.op) !== false;
  }

  private idOf(state: State): number {
    const hash = this.model.hash(state);
    const head = this.first.get(hash) ?? -1;
    for (let id = head; id !== -1; id = this.next[id]!) {
      if (this.model.equal(this.states[id]!, state)) return id;
    }
    const id = this.states.length;
    this.states.push(state);
    this.next.push(head);
    this.first.set(hash, id);
    return id;
  }
}
