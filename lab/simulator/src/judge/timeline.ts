/**
 * Turns one key's operations into a sequence of calls and returns, and precomputes data for the search: small integers
 * for effects and for names of states, and a bit for each pending operation.
 *
 * At equal times calls come before returns, so that closed intervals overlap. An operation with an unknown outcome has
 * a call but no return. Reads with an unknown outcome are omitted, because they cannot affect the verdict.
 */

import type { Call, Model } from "./model.ts";

/** The value of {@link Effect.needs} for a blind write: all states accept it, and the next state is always the same. */
export const BLIND = -1;
/**
 * Used in {@link Effect.needs} or {@link Effect.leaves} if the model does not say which state an operation requires or
 * produces.
 */
export const ANYTHING = -2;
/**
 * Used in {@link Effect.needs} for an operation that is possible in every state but one. {@link Effect.avoids} names
 * that state.
 */
export const OTHER = -3;

/**
 * The search stores its bit sets as arrays of integers, and uses this many bits of each. JavaScript engines would
 * allocate larger integers on the heap.
 */
const WORD_BITS = 30;

/** What an operation does to the state. Operations that do the same share one `Effect` object. */
export interface Effect<Op> {
  readonly id: number;
  /** One of the operations with this effect. */
  readonly op: Op;
  readonly readOnly: boolean;
  /** The id of the only state that accepts the operation, or else {@link BLIND}, {@link OTHER} or {@link ANYTHING}. */
  readonly needs: number;
  /** The id of the only state that rejects the operation, or else {@link ANYTHING}. */
  readonly avoids: number;
  /** The id of the state after the operation, or else {@link ANYTHING}. */
  readonly leaves: number;
  readonly grows: boolean;
  /** The operations with this effect whose outcome is unknown, ordered by call. */
  readonly unknown: Item<Op>[];
  /**
   * The search counts how many operations with an unknown outcome it has linearized, with one counter per effect. This
   * is the index of this effect's counter, or -1 if the effect has no such operations.
   */
  counter: number;
}

/** An operation that the search must or may linearize. */
export interface Item<Op> {
  /** The operation's index among the given calls. */
  readonly index: number;
  readonly effect: Effect<Op>;
  /** Position of the operation's call among the events. */
  callAt: number;
  /**
   * Position of the operation's return among the history's events. It is `Infinity` if the search may leave the
   * operation out.
   */
  returnAt: number;
  /**
   * Whether the operation's outcome is unknown. The search only counts such operations, and does not tell them apart.
   */
  readonly unknown: boolean;
  /** The search marks linearized operations in a bit set. `word` and `bit` locate this operation's bit. */
  word: number;
  bit: number;
}

export interface Event<Op> {
  readonly type: "call" | "return";
  readonly item: Item<Op>;
}

export interface Timeline<Op> {
  readonly events: readonly Event<Op>[];
  readonly effects: readonly Effect<Op>[];
  readonly unknown: readonly Effect<Op>[];
  /**
   * The search marks linearized operations in a bit set, which is an array of `words` integers. The first `writerWords`
   * of them are for writes, and the rest for reads.
   */
  readonly writerWords: number;
  readonly words: number;
  /**
   * Number of states to which the model has given a name. Each name has an id, and `origin` is the id for the initial
   * state.
   */
  readonly names: number;
  readonly origin: number;
}

/**
 * Orders the calls and returns by time. If `horizon` is given, the timeline ends at that return, and operations that
 * return later need not take effect.
 */
export function timelineOf<State, Op>(
  model: Model<State, Op>,
  calls: readonly Call<Op>[],
  horizon: Horizon = { ret: Infinity, index: Infinity },
): Timeline<Op> {
  const names = new Map<string, number>();
  const effects = new Map<string, Effect<Op>>();
  const origin = model.origin === undefined ? ANYTHING : intern(names, model.origin);
  const moments: Moment<Op>[] = [];
  for (const [index, { op, call, ret }] of calls.entries()) {
    if (call > horizon.ret) continue;
    const effect = effectOf(model, op, effects, names);
    const required = ret !== undefined && isWithin(horizon, ret, index);
    if (effect.readOnly && !required) continue;
    const item: Item<Op> = {
      index,
      effect,
      callAt: -1,
      returnAt: Infinity,
      unknown: ret === undefined,
      word: -1,
      bit: 0,
    };
    moments.push({ type: "call", item, time: call });
    if (required) moments.push({ type: "return", item, time: ret });
  }
  moments.sort(earlier);
  const { writerWords, words } = place(moments);
  const all = [...effects.values()];
  const unknown = all.filter((effect) => effect.unknown.length > 0);
  for (const [counter, effect] of unknown.entries()) effect.counter = counter;
  return { events: moments, effects: all, unknown, writerWords, words, names: names.size, origin };
}

/** The return at which a search stops. It is identified by its time, and by its operation's index to break ties. */
export interface Horizon {
  readonly ret: number;
  readonly index: number;
}

function isWithin(horizon: Horizon, ret: number, index: number): boolean {
  return ret < horizon.ret || (ret === horizon.ret && index <= horizon.index);
}

interface Moment<Op> extends Event<Op> {
  readonly time: number;
}

function earlier<Op>(a: Moment<Op>, b: Moment<Op>): number {
  if (a.time !== b.time) return a.time - b.time;
  if (a.type !== b.type) return a.type === "call" ? -1 : 1;
  return a.item.index - b.item.index;
}

function effectOf<State, Op>(
  model: Model<State, Op>,
  op: Op,
  effects: Map<string, Effect<Op>>,
  names: Map<string, number>,
): Effect<Op> {
  const { effect: name, readOnly, needs, avoids, leaves, grows = false } = model.traits(op);
  const known = effects.get(name);
  if (known !== undefined) return known;
  const unnamed = avoids === undefined ? ANYTHING : OTHER;
  const effect: Effect<Op> = {
    id: effects.size,
    op,
    readOnly,
    needs: needs === undefined ? unnamed : needs === null ? BLIND : intern(names, needs),
    avoids: avoids === undefined ? ANYTHING : intern(names, avoids),
    leaves: leaves === undefined ? ANYTHING : intern(names, leaves),
    grows,
    unknown: [],
    counter: -1,
  };
  effects.set(name, effect);
  return effect;
}

function intern(names: Map<string, number>, name: string): number {
  let id = names.get(name);
  if (id === undefined) names.set(name, (id = names.size));
  return id;
}

/**
 * Numbers the calls and returns, and gives each operation a bit in the search's bit set. A bit is reused once its
 * operation has returned.
 */
function place<Op>(moments: readonly Moment<Op>[]): { writerWords: number; words: number } {
  const writers = new IntegerPool();
  const readers = new IntegerPool();
  const slots = new Map<Item<Op>, number>();
  for (const [at, { type, item }] of moments.entries()) {
    const places = item.effect.readOnly ? readers : writers;
    if (type === "return") {
      item.returnAt = at;
      places.leave(slots.get(item)!);
      continue;
    }
    item.callAt = at;
    if (item.unknown) item.effect.unknown.push(item);
    else slots.set(item, places.take());
  }
  const writerWords = Math.ceil(writers.count / WORD_BITS);
  for (const [item, slot] of slots) {
    const first = item.effect.readOnly ? writerWords : 0;
    item.word = first + Math.floor(slot / WORD_BITS);
    item.bit = 1 << (slot % WORD_BITS);
  }
  return { writerWords, words: writerWords + Math.ceil(readers.count / WORD_BITS) };
}

/** Allocates small integers. */
class IntegerPool {
  /** Maximum number of integers in use at the same time. */
  count = 0;
  private readonly free: number[] = [];

  take(): number {
    return this.free.pop() ?? this.count++;
  }

  leave(place: number): void {
    this.free.push(place);
  }
}
