/**
 * Searches depth-first for a linearization of one key's operations, using just-in-time linearization (Lowe, *Testing
 * for linearizability*, 2017, section 6).
 *
 * The search processes the calls and returns in the order of time. A configuration consists of a state and the pending
 * operations that have already taken effect. Calls change nothing. At a return, the returning operation must have taken
 * effect. If it has not, the search linearizes as few pending operations as possible until it has.
 *
 * Several rules limit the search. An operation is "unknown" if the history does not say whether it took effect.
 *
 * - A read-only operation is linearized as soon as the state agrees with its result. This excludes nothing, so no
 *   alternative is tried.
 * - Unknown operations with the same effect are counted, not distinguished. Among known operations with the same
 *   effect, the first to return is linearized first.
 * - An unknown operation is linearized only if a pending operation could see its effect.
 * - A configuration is dropped if another one {@link Visited dominates} it.
 * - {@link Pruning} drops configurations that later results rule out.
 *
 * The problem is NP-complete. The search can be stopped and resumed at any point.
 */

import { type Configuration, countAt, counted, isDone, orderOf, Visited, zeroCounts } from "./configuration.ts";
import type { Call, Model } from "./model.ts";
import { Pruning } from "./pruning.ts";
import { OpenOperations } from "./open-operations.ts";
import { BLANK, REFUSED, States } from "./states.ts";
import { BLIND, type Effect, type Horizon, type Item, type Timeline } from "./timeline.ts";
import { timelineOf } from "./timeline.ts";

/** The result of a search. `spent` means that it used up its allowance of work without a verdict. */
export type Outcome = "linearizable" | "illegal" | "spent";

/**
 * One level of the search's stack. It belongs to one return in the history, and holds the attempts to linearize the
 * returning operation.
 */
interface Frame<Op> {
  readonly position: number;
  /**
   * The search states that still need more operations linearized before the returning one has taken effect. Those with
   * the fewest operations come first. The entries before index `head` have been tried.
   */
  readonly queue: Configuration<Op>[];
  head: number;
  /**
   * The search states in which the returning operation has taken effect. The search moves on to the next return from
   * each of them, the last entry first.
   */
  readonly goals: Configuration<Op>[];
}

export class LinearizationSearch<State, Op> {
  /** Work done so far. One unit is about one tried operation. */
  work = 0;
  private readonly timeline: Timeline<Op>;
  private readonly states: States<State, Op>;
  private readonly present: OpenOperations<Op>;
  private readonly pruning: Pruning<State, Op>;
  private readonly visited: Visited<Op>;
  private readonly frames: Frame<Op>[] = [];
  /** The search state (configuration) that has come furthest in the history. */
  private best: Configuration<Op>;
  /**
   * For each effect, the pending operation with that effect that returns first. The entries are only valid during one
   * call of `expand`.
   */
  private readonly leaders: (Item<Op> | undefined)[];

  /** @param horizon - The last return to consider. Default: all. */
  constructor(model: Model<State, Op>, calls: readonly Call<Op>[], horizon?: Horizon) {
    const timeline = timelineOf(model, calls, horizon);
    this.timeline = timeline;
    this.states = new States(model, timeline.effects.length);
    this.present = new OpenOperations(timeline);
    this.pruning = new Pruning(timeline, this.states, this.present);
    this.visited = new Visited(timeline.writerWords);
    this.leaders = timeline.effects.map(() => undefined);
    this.best = {
      position: 0,
      state: this.states.initial,
      name: timeline.origin,
      done: Array.from({ length: timeline.words }, () => 0),
      used: zeroCounts(timeline.unknown.length),
      idle: false,
      length: 0,
      parent: undefined,
      happened: [],
      next: undefined,
    };
    this.advance(this.best);
    const { position } = this.best;
    if (!this.pruning.isImpossible) {
      this.frames.push({ position, queue: [], head: 0, goals: [this.best] });
    }
  }

  /** The indices of the operations in the longest order found. */
  get order(): readonly number[] {
    return orderOf(this.best);
  }

  /** The index of the operation at which the search got stuck: the longest valid order could not include it. */
  get stuckAt(): number | undefined {
    return this.timeline.events[this.best.position]?.item.index;
  }

  /** Continues the search until it has a verdict or has done `allowance` units of work. */
  run(allowance: number): Outcome {
    const until = this.work + allowance;
    while (this.work < until) {
      const frame = this.frames.at(-1);
      if (frame === undefined) return "illegal";
      const goal = frame.goals.pop();
      if (goal !== undefined) {
        if (goal.position === this.timeline.events.length) return "linearizable";
        this.frames.push({ position: goal.position, queue: [goal], head: 0, goals: [] });
      } else if (frame.head < frame.queue.length) {
        this.expand(frame, frame.queue[frame.head++]!);
      } else {
        this.frames.pop();
      }
    }
    return "spent";
  }

  /** Extends the order in `from` by one more operation. Every operation that could come next is tried. */
  private expand(frame: Frame<Op>, from: Configuration<Op>): void {
    const { present } = this;
    this.work += Math.abs(frame.position - present.position) + present.writers.size;
    present.moveTo(frame.position);
    const target = this.timeline.events[frame.position]!.item;
    const leading = this.lead(from);
    for (const item of leading) this.attempt(frame, from, item, target);
    const mayNeedChange = present.mayNeedChange(from.name);
    for (const effect of this.timeline.unknown) {
      if (!mayNeedChange && !present.isWatched(effect.leaves)) continue;
      const item = effect.unknown[countAt(from.used, effect.counter)];
      if (item === undefined || item.callAt > frame.position) continue;
      // Skip this operation, whose outcome is unknown, if a pending one that certainly succeeded has the same effect.
      // Using that one keeps this one available for later.
      if (this.leaders[effect.id] !== undefined) continue;
      this.attempt(frame, from, item, target);
    }
    this.work += this.timeline.unknown.length >> 3;
    for (const { effect } of leading) this.leaders[effect.id] = undefined;
    frame.goals.reverse();
  }

  /**
   * Returns the pending writes that are worth trying. If several have the same effect, only the one that returns first
   * is included.
   */
  private lead(from: Configuration<Op>): readonly Item<Op>[] {
    const effects: Effect<Op>[] = [];
    for (const item of this.present.writers) {
      if (isDone(from, item)) continue;
      const leader = this.leaders[item.effect.id];
      if (leader === undefined) effects.push(item.effect);
      if (leader === undefined || item.returnAt < leader.returnAt) {
        this.leaders[item.effect.id] = item;
      }
    }
    return effects.map((effect) => this.leaders[effect.id]!);
  }

  private attempt(frame: Frame<Op>, from: Configuration<Op>, item: Item<Op>, target: Item<Op>): void {
    this.work++;
    const { effect } = item;
    // The previous operation has an unknown outcome, and this write would overwrite it before any read saw it. Skip
    // this order, because leaving that operation out gives the same results.
    if (from.idle && effect.needs === BLIND) return;
    const state = this.states.after(from.state, effect);
    if (state === REFUSED || (item.unknown && state === from.state)) return;
    if (item.unknown && this.pruning.isOutgrown(from, state)) return;
    const to = this.follow(from, item, state);
    if (this.pruning.isBlank(to)) {
      // This operation has an unknown outcome, and no later result depends on the state that it produces. Linearizing
      // it would therefore explain nothing.
      if (to.idle) return;
      to.state = BLANK;
    }
    if (this.pruning.isDeadEnd(to, from.name)) return;
    const reached = isDone(to, target);
    if (reached) this.advance(to);
    if (!this.visited.add(to)) return;
    if (reached) frame.goals.push(to);
    else frame.queue.push(to);
  }

  /**
   * Returns the search state (configuration) after `item` takes effect. Two kinds of operations are linearized along
   * with it: reads that agree with the new state, and writes that `item` overwrites before any read sees them.
   */
  private follow(from: Configuration<Op>, item: Item<Op>, state: number): Configuration<Op> {
    const { effect, unknown } = item;
    const done = from.done.slice();
    const happened: Item<Op>[] = [];
    if (effect.needs === BLIND) this.hide(from, item, done, happened);
    happened.push(item);
    if (!unknown) done[item.word]! |= item.bit;
    const before = happened.length;
    for (const reader of this.present.readers) {
      if ((done[reader.word]! & reader.bit) !== 0) continue;
      if (!this.states.accepts(state, reader.effect)) continue;
      done[reader.word]! |= reader.bit;
      happened.push(reader);
    }
    const used = unknown ? counted(from.used, effect.counter) : from.used;
    this.work += 8 + done.length + (unknown ? 8 + (used.length >> 3) : 0) + this.present.readers.size;
    return {
      position: from.position,
      state,
      name: effect.leaves,
      done,
      used,
      idle: unknown && happened.length === before,
      length: from.length + happened.length,
      parent: from,
      happened,
      next: undefined,
    };
  }

  /**
   * Linearizes the pending writes that no result has seen. They are placed directly before the write `overwriter`, so
   * their values are overwritten at once.
   */
  private hide(from: Configuration<Op>, overwriter: Item<Op>, done: number[], happened: Item<Op>[]): void {
    for (const item of this.present.writers) {
      if (item === overwriter || isDone(from, item)) continue;
      if (!this.pruning.isHidden(item.effect, from.position)) continue;
      done[item.word]! |= item.bit;
      happened.push(item);
    }
    this.work += this.present.writers.size;
  }

  /**
   * Moves a search state (configuration) forward through the history. It stops at the first return of an operation that
   * is not linearized yet.
   */
  private advance(configuration: Configuration<Op>): void {
    const { events } = this.timeline;
    const { done, happened, state } = configuration;
    configuration.idle = false;
    for (; configuration.position < events.length; configuration.position++) {
      const { type, item } = events[configuration.position]!;
      if (type === "return") {
        if (!isDone(configuration, item)) break;
        done[item.word]! &= ~item.bit;
      } else if (item.effect.readOnly && this.states.accepts(state, item.effect)) {
        done[item.word]! |= item.bit;
        happened.push(item);
        configuration.length++;
      }
      this.work++;
    }
    const { best } = this;
    const ahead = configuration.position - best.position || configuration.length - best.length;
    if (ahead > 0) this.best = configuration;
  }
}
