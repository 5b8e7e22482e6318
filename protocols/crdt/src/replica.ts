/**
 * A replica of a delta-state CRDT (Almeida, Shoker and Baquero, _Delta state replicated data types_, 2018). This one
 * class implements {@link Crdt} for all schema types of the package.
 *
 * The state is what the paper calls a causal CRDT: a _dot store_ with the live data (`causal/stores.ts`), and a _causal
 * context_ with every dot that the replica has observed (`causal/context.ts`). An edit, the paper's _delta-mutator_,
 * adds new dots and removes old ones, and its _delta_ names just those dots. Merging a delta or a full state is a
 * _join_: a dot survives if both sides have it, or if one side has it and the other has not observed it. Joins are
 * commutative, associative and idempotent, so deltas may arrive in any order and more than once.
 *
 * A replica is plain data (K2), except for its schema, which is frozen.
 */

import { type Actor, VersionVector } from "@quorate/clocks";
import { invariant, Writer } from "@quorate/kernel";

import { type CausalContext, CausalContext as Context } from "./causal/context.ts";
import { Cursor } from "./causal/cursor.ts";
import { counterOf, indexOf, INDEXES } from "./causal/dots.ts";
import { State } from "./causal/state.ts";
import { join, Leaf, type Node, type Store } from "./causal/stores.ts";
import { type Incoming, read, schemaOf, write } from "./codec.ts";
import { type Crdt } from "./crdt.ts";
import { CrdtError } from "./errors.ts";
import { wellFormed } from "./values.ts";
import { type AnyType, emptyStore, type Stability, type Type } from "./types/type.ts";

/** Limits for received changes. */
export interface Limits {
  /**
   * Maximum number of actors, including past ones, each of which has an entry in every full state. It can be at most
   * 65,536.
   */
  readonly actors: number;
  /** Maximum number of gaps. A gap arises when an actor's dots are merged before earlier ones. */
  readonly gaps: number;
  /** How far an actor's counter in a received message may be ahead of the highest one known here. */
  readonly aheadCounters: number;
  /**
   * How far a write's timestamp may be ahead of the wall clock. It is checked only if `merge` is given the wall clock.
   */
  readonly aheadMs: number;
}

export const LIMITS: Limits = Object.freeze({
  actors: 16_384,
  gaps: 4_096,
  aheadCounters: 2 ** 32,
  aheadMs: 60_000,
});

/**
 * One replica of a value. `delta` returns its changes as bytes, which other replicas can `merge` in any order, any
 * number of times.
 * @example
 * const [phone, laptop] = [new Replica(counter, "phone"), new Replica(counter, "laptop")];
 * phone.mutate((likes) => likes.increment(2));
 * laptop.merge(phone.delta());
 * laptop.value; // 2
 */
export class Replica<Value, Handle> implements Crdt<Value, Handle> {
  private readonly type: Type<Value, Handle>;
  private readonly schema: number;
  private readonly limits: Limits;
  private readonly state: State;

  /**
   * Creates an empty replica.
   * @param type - The schema: `counter`, `map({ … })`, …
   * @param actor - A name that was never used before: see `Incarnations` in `@quorate/clocks`.
   */
  constructor(type: Type<Value, Handle>, actor: Actor, limits: Limits = LIMITS) {
    invariant(
      actor !== "" && wellFormed(actor) === actor,
      "an actor has a non-empty name without unpaired surrogates",
    );
    invariant(limits.actors <= INDEXES, "a replica has at most 65,536 actors");
    this.type = type;
    this.schema = schemaOf(type);
    this.limits = limits;
    this.state = new State(actor, emptyStore(type));
  }

  /**
   * Restores a replica from the result of `encode`. Pass the original actor to continue that replica, or a new one for
   * a copy that runs alongside it.
   * @throws CrdtError
   */
  static decode<Value, Handle>(
    type: Type<Value, Handle>,
    actor: Actor,
    bytes: Uint8Array,
    limits: Limits = LIMITS,
  ): Replica<Value, Handle> {
    const replica = new Replica(type, actor, limits);
    replica.recover(bytes);
    return replica;
  }

  get actor(): Actor {
    return this.state.actors[0]!;
  }

  get value(): Value {
    return this.type.read(this.state.root, this.state);
  }

  /** A handle on the value. It can be read at any time, and edited within `mutate`. */
  get root(): Handle {
    return this.type.handle(this.cursor);
  }

  get version(): VersionVector {
    // An unsent change may still be amended in place. But the caller may send this version to other replicas, which
    // would take the changes in it as final. So mark them all as sent.
    this.state.markPublished();
    return this.state.version;
  }

  /**
   * Number of gaps in the dots that this replica has seen. A gap arises when an actor's dots arrive before earlier
   * ones.
   */
  get gaps(): number {
    return Math.max(this.state.context.gaps, this.state.taken.gaps);
  }

  mutate(edit: (handle: Handle) => void, wallMs: number = 0): void {
    this.state.begin(wallMs);
    try {
      edit(this.root);
    } finally {
      this.state.end();
    }
  }

  delta(): Uint8Array | undefined {
    const { state } = this;
    const { touched, pending: context, made: taken, pendingWritten: written } = state;
    if (touched === undefined) return undefined;
    const writer = new Writer();
    const after = state.pendingAfter;
    write(writer, this.type, this.schema, state, { context, taken, written, after, touched });
    state.pendingAfter = VersionVector.empty;
    state.pending = new Context();
    state.made = new Context();
    state.touched = undefined;
    state.pendingWritten = { ms: 0, count: 0 };
    state.markPublished();
    return writer.finish();
  }

  encode(): Uint8Array {
    const { state } = this;
    const writer = new Writer();
    const { context, taken } = state;
    const after = VersionVector.empty;
    write(writer, this.type, this.schema, state, {
      context,
      taken,
      written: state,
      after,
      touched: undefined,
    });
    state.markPublished();
    return writer.finish();
  }

  merge(bytes: Uint8Array, wallMs?: number): boolean {
    const before = this.state.actors.length;
    try {
      const incoming = this.read(bytes);
      // Every change has a dot, so a message without new dots has no new changes.
      if (this.state.taken.includes(incoming.taken)) {
        this.state.uninternAfter(before);
        return false;
      }
      this.check(incoming, wallMs);
      this.take(incoming);
      return true;
    } catch (error) {
      if (error instanceof CrdtError) this.state.uninternAfter(before);
      throw error;
    }
  }

  /**
   * Merges this actor's own changes from before a restart: deltas from a log, in order.
   *
   * @throws CrdtError
   */
  recover(bytes: Uint8Array): void {
    this.take(this.read(bytes));
    this.state.markPublished();
  }

  stable(frontier: VersionVector): number {
    const { state } = this;
    const upTo = state.actors.map((actor) => frontier.get(actor));
    invariant(state.version.includes(frontier), "the stable version was merged here");
    const stability: Stability = {
      isStable: (dot) => counterOf(dot) <= upTo[indexOf(dot)]!,
      quiet: frontier.includes(state.version) && this.gaps === 0,
    };
    const { version } = state;
    state.begin(0);
    const dropped = this.type.settle(this.cursor, stability);
    state.end();
    // Garbage collection has removed tombstones, and the next delta removes them at the other replicas too. A replica
    // that is behind may still need such a tombstone to hide an addition. So it may merge that delta only once it has
    // reached our version.
    if (dropped > 0) state.pendingAfter = version.with(this.actor, state.made.lowest(0) - 1);
    return dropped;
  }

  private get cursor(): Cursor {
    return new Cursor(this.state, this.type);
  }

  private read(bytes: Uint8Array): Incoming {
    return read(bytes, this.type, this.schema, (actor) => {
      const full = this.state.actors.length >= this.limits.actors;
      if (full && !this.state.indexes.has(actor)) {
        throw new CrdtError("tooManyActors", `more than ${this.limits.actors} actors`);
      }
      return this.state.intern(actor);
    });
  }

  private take({ context, taken, store, written }: Incoming): void {
    const { state } = this;
    join(this.type, state.root, store, state.context, context);
    state.context.merge(context);
    state.taken.merge(taken);
    state.witness(written);
  }

  /** Validates everything before anything is merged. */
  private check(incoming: Incoming, wallMs: number | undefined): void {
    const { context, taken, store, written, after } = incoming;
    const { state, limits } = this;
    if (after.size > 0 && !state.version.includes(after)) {
      throw new CrdtError(
        "gap",
        "this delta was made after a garbage collection that depends on earlier deltas; merge these first",
      );
    }
    if (context.highest(0) > state.context.upTo(0)) {
      throw new CrdtError(
        "duplicateActor",
        `${this.actor} has made changes that are unknown here; continue with a new actor`,
      );
    }
    for (const index of context.indexes()) {
      const ahead = context.highest(index) - state.context.highest(index);
      if (ahead <= limits.aheadCounters) continue;
      throw new CrdtError("ahead", `${state.actors[index]} is ${ahead} changes ahead`);
    }
    if (wallMs !== undefined && written.ms - wallMs > limits.aheadMs) {
      throw new CrdtError("ahead", `a write is ${written.ms - wallMs} ms ahead of the wall clock`);
    }
    if (exceeds(limits.gaps, state.context, context) || exceeds(limits.gaps, state.taken, taken)) {
      throw new CrdtError("gap", `more than ${limits.gaps} gaps; merge a full state first`);
    }
    checkSame(this.type, state.root, store);
  }
}

/** Whether the union of two contexts has more gaps than the limit. */
function exceeds(limit: number, seen: CausalContext, heard: CausalContext): boolean {
  // The union has at most as many gaps as both contexts together, and that sum is rarely near the limit.
  if (seen.gaps + heard.gaps <= limit) return false;
  const both = new Context();
  both.merge(seen);
  both.merge(heard);
  return both.gaps > limit;
}

/**
 * Throws `duplicateActor` if the two stores have different items for one dot. A dot identifies one change, so two
 * replicas must have used the same actor.
 */
function checkSame(type: AnyType, mine: Store, theirs: Store): void {
  if (!(theirs instanceof Leaf)) {
    for (const [key, their] of theirs.children) {
      const child = (mine as Node).children.get(key);
      if (child !== undefined) checkSame(type.child(key), child, their);
    }
    return;
  }
  if (type.item === undefined || type.joinItems !== undefined) return;
  const { dots, items } = mine as Leaf;
  for (const [i, dot] of theirs.dots.entries()) {
    const at = dots.indexOf(dot);
    if (at < 0 || isSame(items[at], theirs.items[i])) continue;
    throw new CrdtError(
      "duplicateActor",
      "two different changes have the same dot, so two replicas use the same actor: one of them must change its actor",
    );
  }
}

/** Compares two items by their JSON text, which works because items are JSON with little nesting. */
function isSame(a: unknown, b: unknown): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}
