/**
 * Version vectors (Parker et al., _Detection of mutual inconsistency in distributed systems_, 1983): the number of
 * known events for each actor. A vector represents the set {(a, n) | n ≤ v[a]}, and vectors are ordered by the
 * inclusion of these sets.
 *
 * An immutable value, which can be sent and shared. It consists of two parallel arrays sorted by actor, so that
 * comparing and merging take linear time, and the encoding is canonical. Actors with counter 0 are omitted.
 */

import { type Codec, MalformedInput, uint } from "@quorate/kernel";

import { type Actor, actorCodec, checkedActor, counterCodec, type Order, orderOf } from "./actor.ts";
import { ClockError, countable } from "./errors.ts";

/**
 * The number of known events of each actor. Immutable.
 *
 * @example
 * const here = VersionVector.empty.increment("phone");
 * const there = VersionVector.fromJSON({ laptop: 2 });
 * here.compare(there); // "concurrent"
 * JSON.stringify(here.merge(there)); // '{"laptop":2,"phone":1}'
 */
export class VersionVector {
  static readonly empty: VersionVector = new VersionVector([], []);

  /** The actors that have events, sorted and without duplicates. */
  readonly actors: readonly Actor[];
  /** `counters[i]` belongs to `actors[i]` and is at least 1. */
  readonly counters: readonly number[];

  private constructor(actors: readonly Actor[], counters: readonly number[]) {
    this.actors = actors;
    this.counters = counters;
  }

  /** Creates a vector from entries. If an actor occurs twice, the higher counter is used. */
  static of(entries: Iterable<readonly [actor: Actor, counter: number]>): VersionVector {
    const highest = new Map<Actor, number>();
    for (const [actor, counter] of entries) {
      checkEntry(actor, counter);
      if (counter > (highest.get(actor) ?? 0)) highest.set(actor, counter);
    }
    const actors = [...highest.keys()].toSorted();
    return new VersionVector(
      actors,
      actors.map((actor) => highest.get(actor)!),
    );
  }

  get size(): number {
    return this.actors.length;
  }

  /** Number of known events of `actor`. */
  get(actor: Actor): number {
    const at = this.search(actor);
    return this.actors[at] === actor ? this.counters[at]! : 0;
  }

  /** Whether event `counter` of `actor` is known. */
  has(actor: Actor, counter: number): boolean {
    return counter <= this.get(actor);
  }

  /** A copy with another counter for `actor`; 0 removes the actor. */
  with(actor: Actor, counter: number): VersionVector {
    checkEntry(actor, counter);
    const at = this.search(actor);
    const known = this.actors[at] === actor ? 1 : 0;
    if (counter === 0) {
      if (known === 0) return this;
      return new VersionVector(this.actors.toSpliced(at, 1), this.counters.toSpliced(at, 1));
    }
    if (known === 1) return new VersionVector(this.actors, this.counters.with(at, counter));
    return new VersionVector(this.actors.toSpliced(at, 0, actor), this.counters.toSpliced(at, 0, counter));
  }

  /** Adds one event of `actor`. @throws ClockError `overflow` */
  increment(actor: Actor): VersionVector {
    return this.with(actor, countable(this.get(actor) + 1));
  }

  /** Returns the union of both vectors' events, which is their least upper bound. */
  merge(other: VersionVector): VersionVector {
    // Usually both vectors have the same actors, so the result can share their array of actors.
    if (areSame(this.actors, other.actors)) {
      const highest = this.counters.map((counter, i) => Math.max(counter, other.counters[i]!));
      return areSame(highest, this.counters) ? this : new VersionVector(this.actors, highest);
    }
    if (this.includes(other)) return this;
    if (other.includes(this)) return other;
    const actors: Actor[] = [];
    const counters: number[] = [];
    walk(this, other, (actor, mine, theirs) => {
      actors.push(actor);
      counters.push(Math.max(mine, theirs));
    });
    return new VersionVector(actors, counters);
  }

  /** Returns the events that both vectors have, which is their greatest lower bound. */
  meet(other: VersionVector): VersionVector {
    const actors: Actor[] = [];
    const counters: number[] = [];
    walk(this, other, (actor, mine, theirs) => {
      if (mine === 0 || theirs === 0) return;
      actors.push(actor);
      counters.push(Math.min(mine, theirs));
    });
    return new VersionVector(actors, counters);
  }

  /** Whether all events of `other` are included here. */
  includes(other: VersionVector): boolean {
    if (this === other) return true;
    if (other.size > this.size) return false;
    for (let i = 0, j = 0; j < other.actors.length; i++, j++) {
      // Find the matching actor with a linear scan, because testing strings for equality is much faster than ordering
      // them.
      while (i < this.actors.length && this.actors[i] !== other.actors[j]) i++;
      if (i === this.actors.length || this.counters[i]! < other.counters[j]!) return false;
    }
    return true;
  }

  compare(other: VersionVector): Order {
    return orderOf(other.includes(this), this.includes(other));
  }

  /** The JSON form: an object from actor to counter. */
  toJSON(): { readonly [actor: Actor]: number } {
    // `fromEntries` defines properties, so that names such as `__proto__` are safe.
    return Object.fromEntries(this.actors.map((actor, i) => [actor, this.counters[i]!]));
  }

  /**
   * Parses the result of {@link toJSON}. An actor with the counter 0 is treated as absent.
   * @throws ClockError `malformed`
   */
  static fromJSON(json: unknown): VersionVector {
    if (typeof json !== "object" || json === null || Array.isArray(json)) {
      throw new ClockError("malformed", "a version vector must be an object that maps actors to counters");
    }
    for (const [actor, counter] of Object.entries(json)) {
      if (actor === "" || !Number.isSafeInteger(counter) || (counter as number) < 0) {
        throw new ClockError(
          "malformed",
          `the entry for "${actor}" needs a non-empty actor name and a whole number of at least 0`,
        );
      }
    }
    return VersionVector.of(Object.entries(json as { [actor: Actor]: number }));
  }

  /** Creates a vector without checking or copying the arrays, as the codec needs. The actors must already be sorted. */
  static ofSorted(actors: readonly Actor[], counters: readonly number[]): VersionVector {
    return actors.length === 0 ? VersionVector.empty : new VersionVector(actors, counters);
  }

  /** Index of `actor`, or the index at which it would be inserted. */
  private search(actor: Actor): number {
    let low = 0;
    let high = this.actors.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.actors[middle]! < actor) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** @throws TypeError or RangeError for an entry that could not be read again from JSON. */
function checkEntry(actor: Actor, counter: number): void {
  checkedActor(actor);
  if (!Number.isSafeInteger(counter) || counter < 0)
    throw new RangeError(`a counter is ${counter}, but must be an unsigned integer`);
}

function areSame<T>(left: readonly T[], right: readonly T[]): boolean {
  return left.length === right.length && left.every((each, i) => each === right[i]);
}

/** Visits the actors of both vectors in order. */
function walk(
  left: VersionVector,
  right: VersionVector,
  visit: (actor: Actor, left: number, right: number) => void,
): void {
  let i = 0;
  let j = 0;
  while (i < left.size || j < right.size) {
    const a = left.actors[i];
    const b = right.actors[j];
    if (b === undefined || (a !== undefined && a < b)) visit(a!, left.counters[i++]!, 0);
    else if (a === undefined || b < a) visit(b, 0, right.counters[j++]!);
    else visit(a, left.counters[i++]!, right.counters[j++]!);
  }
}

/**
 * Encodes a vector as the number of entries, followed by the entries. They must be in strictly ascending order, so that
 * each vector has only one encoding.
 */
export const versionVectorCodec: Codec<VersionVector> = {
  write(writer, vector) {
    uint.write(writer, vector.size);
    for (let i = 0; i < vector.size; i++) {
      actorCodec.write(writer, vector.actors[i]!);
      counterCodec.write(writer, vector.counters[i]!);
    }
  },
  read(reader) {
    const size = uint.read(reader);
    if (size > reader.left) throw new MalformedInput("vector longer than the input");
    const actors: Actor[] = [];
    const counters: number[] = [];
    for (let i = 0; i < size; i++) {
      const actor = actorCodec.read(reader);
      if (i > 0 && actor <= actors[i - 1]!) throw new MalformedInput("actors out of order");
      actors.push(actor);
      counters.push(counterCodec.read(reader));
    }
    return VersionVector.ofSorted(actors, counters);
  },
};
