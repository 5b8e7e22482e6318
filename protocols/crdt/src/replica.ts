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
 * A replica is plain data (K2), except for its schema, which is frozen, and for its listeners and connections.
 */

import { type Actor, VersionVector } from "@quorate/clocks";
import { checkFunction, checkWholeNumber, refuseOptions, shownValue, withDefaults } from "@quorate/kernel";

import { CausalContext } from "./causal/context.ts";
import { Cursor } from "./causal/cursor.ts";
import { counterOf, indexOf, INDEXES } from "./causal/dots.ts";
import { State } from "./causal/state.ts";
import { join, Leaf, type Node, purge, type Store } from "./causal/stores.ts";
import { changesSince, deferSearch, recordMerge } from "./catch-up.ts";
import { type Incoming, read, write } from "./codec.ts";
import { type Crdt } from "./crdt.ts";
import { CrdtError } from "./errors.ts";
import { Notifier, type ChangeListener, type Connection, type UpdateListener } from "./observe/notifier.ts";
import { checkActor } from "./values.ts";
import { checkSchema } from "./schema.ts";
import { type AnyType, emptyStore, type Stability, type Type } from "./types/type.ts";

/** Limits for received changes. */
export interface Limits {
  /**
   * Maximum number of actors that have ever edited, each of which has an entry in every full state. It includes this
   * replica's own actor from its first edit on. The default, 65,535, is also the highest value.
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

/** One index stays free, so that a new actor can load a state that has reached this limit. */
const MAX_ACTORS = INDEXES - 1;

export const LIMITS: Limits = Object.freeze({
  actors: MAX_ACTORS,
  gaps: 4_096,
  aheadCounters: 2 ** 32,
  aheadMs: 60_000,
});

/**
 * One replica of a value. Edit it with `mutate`, store it with `encode`, and keep it in step with other replicas with
 * `sync`. To move the bytes yourself, pass the result of `delta` or `encode` to another replica's `merge`.
 * @example
 * const [phone, laptop] = [new Replica(counter, "phone"), new Replica(counter, "laptop")];
 * phone.mutate((likes) => likes.increment(2));
 * laptop.merge(phone.delta());
 * laptop.value; // 2
 */
export class Replica<Value, Handle> implements Crdt<Value, Handle> {
  private readonly type: Type<Value, Handle>;
  /** The schema of the stored data: `type`, plus the fields that this replica has only received from others. */
  private stored: AnyType;
  private readonly limits: Limits;
  private readonly state: State;
  /** The listeners and connections. It is created when the first one is added. */
  private notifier: Notifier | undefined = undefined;

  /**
   * Creates an empty replica.
   * @param type - The schema: `counter`, `map({ … })`, …
   * @param actor - A name that no other replica has ever had, such as `crypto.randomUUID().slice(-12)`.
   * @param limits - Overrides the limits for received changes.
   */
  constructor(type: Type<Value, Handle>, actor: Actor, limits: Partial<Limits> = {}) {
    checkActor(actor);
    if (typeof (type as Partial<AnyType> | undefined)?.read !== "function") {
      throw new TypeError(`the type is ${shownValue(type)}, but must be a schema, such as counter or map({ … })`);
    }
    checkSchema(type);
    this.limits = withDefaults(LIMITS, limits, {}, "limits");
    checkWholeNumber("limits.actors", limits.actors, 1, MAX_ACTORS);
    for (const [name, limit] of Object.entries(limits)) {
      if (limit < 0) throw new RangeError(`limits.${name} is ${limit}, but must not be negative`);
    }
    this.type = type;
    this.stored = type;
    this.state = new State(actor, emptyStore(type));
  }

  /**
   * Restores a replica from the result of `encode`. The bytes may come from a schema with more or fewer fields.
   *
   * @param actor - Normally a new one. The original actor is safe only if the bytes hold every edit that it has ever
   *   sent. Otherwise new edits get the numbers of the lost ones, and replicas can differ for good without an error.
   * @param saved - The result of `encode`, or an array of that and the later updates from `onUpdate`, in their order.
   * @param limits - The limits for later changes. They do not apply to `saved`, so whatever was saved can be loaded.
   * @throws CrdtError `wrongType` if a field has another type in the bytes, `malformed` if they are damaged, and `gap`
   *   if they hold only the changes since some version.
   */
  static decode<Value, Handle>(
    type: Type<Value, Handle>,
    actor: Actor,
    saved: Uint8Array | readonly Uint8Array[],
    limits: Partial<Limits> = {},
  ): Replica<Value, Handle> {
    const replica = new Replica(type, actor, limits);
    const removed = new CausalContext();
    for (const [i, bytes] of [saved].flat().entries()) {
      const incoming = replica.read(bytes);
      replica.checkReached(incoming.after);
      // The first update meets an empty state, so it has nothing to search.
      replica.take(incoming, i > 0 ? removed : undefined);
    }
    replica.purge(removed);
    replica.state.markSent();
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
    this.state.markSent();
    return this.state.version;
  }

  /**
   * Number of gaps in the dots that this replica has seen. A gap arises when an actor's dots arrive before earlier
   * ones.
   */
  get gaps(): number {
    return Math.max(this.state.context.gaps, this.state.merged.gaps);
  }

  mutate(edit: (handle: Handle) => void, wallMs?: number): void {
    this.begin(wallMs);
    try {
      edit(this.root);
    } finally {
      if (this.state.end()) this.notifier?.edited();
    }
  }

  /**
   * Returns the local edits that have not been handed out yet, or `undefined` if there are none.
   * @throws TypeError while the replica has an `onUpdate` listener or is connected by `sync`, because those take each
   *   edit as it is made. Get the bytes from `onUpdate` instead, which can have any number of listeners.
   */
  delta(): Uint8Array | undefined {
    if (this.notifier?.takesDeltas === true) {
      throw new TypeError(
        "delta cannot be used together with onUpdate or sync; send the bytes from an onUpdate listener instead",
      );
    }
    return this.takeDelta();
  }

  private takeDelta(): Uint8Array | undefined {
    const { state } = this;
    const { touched, pending: context, added: merged, pendingTimestamp: written } = state;
    if (touched === undefined) return undefined;
    const after = state.pendingAfter;
    const bytes = write(this.stored, state, { context, merged, written, after, touched });
    state.pendingAfter = VersionVector.empty;
    state.pending = new CausalContext();
    state.added = new CausalContext();
    state.touched = undefined;
    state.pendingTimestamp = { ms: 0, count: 0 };
    state.markSent();
    return bytes;
  }

  /**
   * Returns the whole state, or only what a replica with the version `since` lacks, including removals.
   *
   * @param since - The other replica's `version`, or that version after `JSON.stringify` and `JSON.parse`. Only a
   *   replica that has reached this version can merge the result.
   * @throws ClockError `malformed` if `since` is not a version.
   * @example
   * laptop.merge(phone.encode(laptop.version));
   */
  encode(since?: VersionVector | { readonly [actor: string]: number }): Uint8Array {
    const { state, stored } = this;
    state.markSent();
    if (since !== undefined) {
      const version = since instanceof VersionVector ? since : VersionVector.fromJSON(since);
      return write(stored, state, changesSince(stored, state, version));
    }
    const { context, merged } = state;
    const after = VersionVector.empty;
    return write(stored, state, { context, merged, written: state, after, touched: undefined });
  }

  /**
   * Merges the result of another replica's `delta` or `encode`, and returns whether anything was new. Merging the same
   * bytes again does nothing, and so does merging `undefined`, which `delta` returns if there were no edits.
   *
   * @param bytes - One update, or an array of them in their order. A whole state, or a catch-up for a replica that was
   *   far behind, takes a pass over this replica's state. Those in an array share one pass, and one call of each
   *   observer.
   * @param wallMs - The wall clock. If given, writes with times too far ahead of it are rejected.
   * @throws CrdtError if an update cannot be merged. It then has no effect, but those before it in an array stay
   *   merged.
   */
  merge(bytes: Uint8Array | readonly Uint8Array[] | undefined, wallMs?: number): boolean {
    if (bytes === undefined) return false;
    const updates: readonly Uint8Array[] = Array.isArray(bytes) ? bytes : [bytes];
    const removed = updates.length > 1 ? new CausalContext() : undefined;
    const merged: Uint8Array[] = [];
    try {
      for (const update of updates) if (this.join(update, wallMs, removed)) merged.push(update);
    } finally {
      if (removed !== undefined) this.purge(removed);
      if (merged.length > 0) this.notifier?.merged(merged);
    }
    return merged.length > 0;
  }

  /**
   * Calls `listener` after each `mutate` that edits something and each merge that brings something new. It receives
   * the changes that turn the previous `value` into the current one. That array is empty if the value stayed the same.
   *
   * If a listener throws, the others are still called, and then the call that made the change throws that error.
   *
   * @returns a function that removes the listener.
   * @example
   * const stop = replica.observe((changes) => changes.forEach(({ path }) => redraw(path)));
   */
  observe(listener: ChangeListener, ...more: never[]): () => void {
    refuseOptions(more, "to remove the listener, call the function that this call returns");
    checkFunction("listener", listener);
    return this.openNotifier().observe(listener);
  }

  /**
   * Calls `listener` with the bytes of each edit, and of each merge that brings something new. Append them to your
   * storage instead of saving the whole state each time, and pass them all to `Replica.decode` to load the replica.
   *
   * It works beside `sync`. While there is a listener, `delta` throws.
   *
   * @returns a function that removes the listener.
   * @example
   * const saved = [replica.encode()];
   * replica.onUpdate((update) => saved.push(update));
   */
  onUpdate(listener: UpdateListener, ...more: never[]): () => void {
    refuseOptions(more, "to remove the listener, call the function that this call returns");
    checkFunction("listener", listener);
    return this.openNotifier().onUpdate(listener);
  }

  /**
   * Keeps this replica in step with another one over a channel that delivers messages in order, such as a WebSocket.
   * Both sides call `sync`. They first exchange what the other lacks, and then every change as it happens. Changes from
   * one connection are forwarded to the others, so a server needs one replica and one connection for each client.
   *
   * If the channel breaks, close the connection and call `sync` again on the next channel. While the replica is
   * connected, `delta` throws.
   *
   * @param send - Sends a message to the other side. It is first called before `sync` returns, so it must not deliver
   *   the message synchronously. If it throws, so does the call that made the change, and the next message also carries
   *   the changes of the lost one.
   * @example
   * const connection = replica.sync((message) => socket.send(message));
   * socket.onmessage = ({ data }) => connection.receive(data);
   * socket.onclose = () => connection.close();
   */
  sync(send: (message: Uint8Array<ArrayBuffer>) => void, ...more: never[]): Connection {
    refuseOptions(more, "to end the connection, call its close method");
    checkFunction("send", send);
    return this.openNotifier().connect(send);
  }

  stable(frontier: VersionVector): number {
    const { state } = this;
    const upTo = state.actors.map((actor) => frontier.get(actor));
    if (!state.version.includes(frontier))
      throw new RangeError("the stable version has changes that this replica lacks; merge them first");
    const stability: Stability = {
      isStable: (dot) => counterOf(dot) <= upTo[indexOf(dot)]!,
      quiet: frontier.includes(state.version) && this.gaps === 0,
    };
    const { version } = state;
    this.begin(0);
    const dropped = this.type.collect(this.cursor, stability);
    const edited = state.end();
    // Garbage collection has removed tombstones, and the next delta removes them at the other replicas too. A replica
    // that is behind may still need such a tombstone to hide an addition. So it may merge that delta only once it has
    // reached our version.
    if (dropped > 0) state.pendingAfter = version.with(this.actor, state.added.lowest(0) - 1);
    if (edited) this.notifier?.edited();
    return dropped;
  }

  private get cursor(): Cursor {
    return new Cursor(this.state, this.type);
  }

  /** Begins a change, unless it would add this replica's actor to a state that has no room for another. */
  private begin(wallMs: number | undefined): void {
    const { state, limits } = this;
    if (!this.hasEdited && state.actors.length > limits.actors) throw tooManyActors(limits.actors);
    state.begin(wallMs);
    state.positions.sweepIfDue(state.root);
  }

  private get hasEdited(): boolean {
    return this.state.context.highest(0) > 0;
  }

  private openNotifier(): Notifier {
    return (this.notifier ??= new Notifier(this.type, this.state, {
      delta: () => this.takeDelta(),
      encode: (since) => this.encode(since),
      join: (bytes, wallMs) => this.join(bytes, wallMs),
    }));
  }

  /** Merges without telling listeners and connections. If the caller passes `removed`, it must call {@link purge}. */
  private join(bytes: Uint8Array, wallMs: number | undefined, removed?: CausalContext): boolean {
    const before = this.state.actors.length;
    try {
      const incoming = this.read(bytes);
      // Every change has a dot, so a message without new dots has no new changes.
      if (this.state.merged.includes(incoming.merged)) {
        this.state.uninternAfter(before);
        return false;
      }
      const { length } = this.state.actors;
      const editors = this.hasEdited ? length : length - 1;
      if (length > before && editors > this.limits.actors) throw tooManyActors(this.limits.actors);
      this.check(incoming, wallMs);
      this.take(incoming, removed);
      return true;
    } catch (error) {
      if (error instanceof CrdtError) this.state.uninternAfter(before);
      throw error;
    }
  }

  private read(bytes: Uint8Array): Incoming {
    const { positions, root } = this.state;
    positions.sweepIfDue(root);
    return read(bytes, this.stored, positions, (actor) => {
      if (this.state.actors.length === INDEXES && !this.state.indexes.has(actor)) throw tooManyActors(MAX_ACTORS);
      return this.state.intern(actor);
    });
  }

  private take(incoming: Incoming, removed: CausalContext | undefined): void {
    const { context, merged, store, type, written } = incoming;
    const { state } = this;
    this.stored = type;
    recordMerge(state, incoming);
    if (removed !== undefined) deferSearch(incoming, removed);
    join(type, state.root, store, state.context, context);
    state.context.merge(context);
    state.merged.merge(merged);
    state.witness(written);
  }

  /** Removes the dots that `deferSearch` has collected. */
  private purge(removed: CausalContext): void {
    if (removed.size > 0) purge(this.state.root, removed);
  }

  /** Validates everything before anything is merged. */
  private check(incoming: Incoming, wallMs: number | undefined): void {
    const { context, merged, store, written, after } = incoming;
    const { state, limits } = this;
    this.checkReached(after);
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
    if (exceeds(limits.gaps, state.context, context) || exceeds(limits.gaps, state.merged, merged)) {
      throw new CrdtError("gap", `more than ${limits.gaps} gaps; merge a full state first`);
    }
    checkSame(incoming.type, state.root, store);
  }

  private checkReached(after: VersionVector): void {
    if (after.size === 0 || this.state.version.includes(after)) return;
    throw new CrdtError(
      "gap",
      "these bytes build on changes that this replica lacks; merge the sender's encode(version) for this replica's version instead",
    );
  }
}

function tooManyActors(limit: number): CrdtError {
  return new CrdtError(
    "tooManyActors",
    `at most ${limit} actors can edit one value; continue with an earlier actor, or copy the value into a new replica`,
  );
}

/** Whether the union of two contexts has more gaps than the limit. */
function exceeds(limit: number, seen: CausalContext, heard: CausalContext): boolean {
  // The union has at most as many gaps as both contexts together, and that sum is rarely near the limit.
  if (seen.gaps + heard.gaps <= limit) return false;
  const both = new CausalContext();
  both.merge(seen);
  both.merge(heard);
  return both.gaps > limit;
}

/**
 * Throws `duplicateActor` if the two stores have different items or positions for one dot. A dot identifies one
 * change, so two replicas must have used the same actor.
 */
function checkSame(type: AnyType, mine: Store, theirs: Store): void {
  if (!(theirs instanceof Leaf)) {
    if (theirs.position !== undefined && theirs.position !== (mine as Node).position) throw reusedDot();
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
    if (at >= 0 && !isSame(items[at], theirs.items[i])) throw reusedDot();
  }
}

function reusedDot(): CrdtError {
  return new CrdtError(
    "duplicateActor",
    "two different changes have the same dot, so two replicas use the same actor: one of them must change its actor",
  );
}

/** Compares two items by their JSON text, which works because items are JSON with little nesting. */
function isSame(a: unknown, b: unknown): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}
