/**
 * One replica of the mesh's data: a dot store, a version vector, and a generation, which says which actors are pruned.
 * Replicas with the same generation and version have the same store (mesh-I1).
 *
 * A change names only its own dot and the dots that it removes, so its size does not depend on the number of members.
 */

import { type Actor, type Dot, VersionVector } from "@quorate/clocks";
import { shortFingerprint } from "@quorate/kernel";

import { bytesOf, type Change, type Entry, isPerActor, type Write } from "./change.ts";
import { FIRST, type Generation, isPruned, keepsAll } from "./generation.ts";
import { Store, type Total } from "./store.ts";

/** The whole state of a replica. */
export interface Snapshot {
  readonly generation: Generation;
  readonly version: VersionVector;
  readonly totals: readonly Total[];
  readonly entries: readonly Entry[];
}

export class Replica {
  readonly store: Store = new Store();
  generation: Generation = FIRST;
  /** A hash of the version. */
  digest = 0;
  /** The number of applied changes of each actor that is not pruned. */
  protected readonly counters: Map<Actor, number> = new Map();
  /** Local changes that have not been handed to the broadcast yet. */
  private unsent: Change[] = [];
  /** The most recent changes, in the order in which they were applied. Anti-entropy sends them to replicas that lag. */
  private recent: Change[] = [];
  private recentBytes = 0;
  /** Changes that arrived before their causal predecessors, by actor and counter. */
  private readonly early: Map<Actor, Map<number, Change>> = new Map();
  private earlyBytes = 0;
  private readonly bufferBytes: number;

  /**
   * Creates an empty replica.
   * @param bufferBytes - The size limit for each of the two buffers, `recent` and `early`.
   */
  constructor(bufferBytes: number) {
    this.bufferBytes = bufferBytes;
  }

  get version(): VersionVector {
    return VersionVector.of(this.counters);
  }

  /** The actors in the version. */
  get actors(): readonly Actor[] {
    return [...this.counters.keys()];
  }

  counterOf(actor: Actor): number {
    return this.counters.get(actor) ?? 0;
  }

  /** Applies a local write. Returns its dot, or `undefined` if there was nothing to delete. */
  write(actor: Actor, { collection, key, value }: Write): Dot | undefined {
    const removes = this.store
      .at(collection, key)
      .map(({ dot }) => dot)
      .filter((dot) => dot.actor === actor || !isPerActor(collection));
    if (value === undefined && removes.length === 0) return undefined;
    // Consecutive unsent writes to the same key are merged into one change.
    const last = this.unsent.at(-1);
    const merged =
      last?.collection === collection && last.key === key ? this.unsent.pop() : undefined;
    const dot = merged?.dot ?? Object.freeze({ actor, counter: this.counterOf(actor) + 1 });
    this.store.apply({ dot, collection, key, value, removes });
    this.unsent.push({ dot, collection, key, value, removes: merged?.removes ?? removes });
    if (merged === undefined) this.setCounter(actor, dot.counter);
    return dot;
  }

  /**
   * Returns the changes that {@link write} has made since the last call. Call it before any other method changes the
   * replica.
   */
  takeUnsent(): readonly Change[] {
    const { unsent } = this;
    if (unsent.length > 0) this.unsent = [];
    for (const change of unsent) this.remember(change);
    return unsent;
  }

  /**
   * Applies changes in causal order, however late or often they arrive (mesh-R2). Early ones are buffered. Returns the
   * changes that took effect, in order.
   */
  receive(changes: readonly Change[]): readonly Change[] {
    const applied: Change[] = [];
    for (const change of changes) {
      if (this.hasSeen(change.dot)) continue;
      if (this.isReady(change)) applied.push(this.apply(change));
      else this.postpone(change);
    }
    if (applied.length > 0) this.applyEarly(applied);
    return applied;
  }

  /** The changes that a replica with this version lacks; `undefined` if they are not all among the recent ones. */
  since(version: VersionVector): readonly Change[] | undefined {
    let lacking = 0;
    for (const [actor, counter] of this.counters)
      lacking += Math.max(0, counter - version.get(actor));
    const changes: Change[] = [];
    for (let at = this.recent.length - 1; at >= 0 && changes.length < lacking; at--) {
      const change = this.recent[at]!;
      const { actor, counter } = change.dot;
      if (this.counters.has(actor) && !version.has(actor, counter)) changes.push(change);
    }
    return changes.length < lacking ? undefined : changes.toReversed();
  }

  snapshot(): Snapshot {
    const { generation, version, store } = this;
    return { generation, version, totals: store.allTotals(), entries: store.entries() };
  }

  /**
   * Merges another replica's full state. That replica must have pruned all actors that this one has pruned. If it has
   * pruned further actors, it must have kept all their changes that this replica has.
   */
  join(theirs: Snapshot): void {
    const { generation, version } = theirs;
    this.store.join(
      theirs,
      (dot) => this.hasSeen(dot),
      ({ actor, counter }) => version.has(actor, counter) || isPruned(generation, actor),
    );
    for (const [at, actor] of version.actors.entries()) {
      this.setCounter(actor, Math.max(this.counterOf(actor), version.counters[at]!));
    }
    this.enter(generation);
    this.applyEarly([]);
  }

  /**
   * Replaces this replica's state after a partition in which both sides pruned different actors and the other side won.
   * Then applies the recent changes again, except those of pruned actors (mesh-R7).
   */
  rebase(theirs: Snapshot): void {
    const { recent } = this;
    this.restore(theirs);
    this.receive(recent);
  }

  /** Replaces the state. */
  restore(theirs: Snapshot): void {
    this.recent = [];
    this.recentBytes = 0;
    this.store.join(
      theirs,
      () => false,
      () => true,
    );
    for (const actor of this.actors) this.setCounter(actor, 0);
    for (const actor of theirs.version.actors) this.setCounter(actor, theirs.version.get(actor));
    this.enter(theirs.generation);
  }

  /**
   * Whether this replica may prune the actors that `next` names. It must have exactly as many changes from each of them
   * as `next` specifies (mesh-R5).
   */
  canPrune(next: Generation): boolean {
    const { version } = this;
    return version.includes(next.pruned) && keepsAll(next, version);
  }

  prune(next: Generation): void {
    this.store.fold((actor) => isPruned(next, actor));
    this.enter(next);
  }

  /**
   * Whether this replica has applied a dot. All dots of a pruned actor count as seen, so that its deleted entries never
   * come back (mesh-R6).
   */
  protected hasSeen({ actor, counter }: Dot): boolean {
    const known = this.counters.get(actor);
    return known === undefined ? isPruned(this.generation, actor) : counter <= known;
  }

  protected isReady({ dot, removes }: Change): boolean {
    const isNext = dot.counter === this.counterOf(dot.actor) + 1;
    return isNext && removes.every((removed) => this.hasSeen(removed));
  }

  private apply(change: Change): Change {
    this.store.apply(change);
    this.setCounter(change.dot.actor, change.dot.counter);
    this.remember(change);
    return change;
  }

  /**
   * Buffers a change that arrived before its predecessors. If the buffer is full, the change is dropped, and
   * anti-entropy delivers it again.
   */
  private postpone(change: Change): void {
    const { actor, counter } = change.dot;
    const changes = this.early.get(actor) ?? new Map<number, Change>();
    if (this.earlyBytes > this.bufferBytes || changes.has(counter)) return;
    this.early.set(actor, changes.set(counter, change));
    this.earlyBytes += bytesOf(change);
  }

  private applyEarly(applied: Change[]): void {
    for (let before = -1; before < applied.length;) {
      before = applied.length;
      for (const [actor, changes] of this.early) {
        for (let next; (next = changes.get(this.counterOf(actor) + 1)) && this.isReady(next);) {
          applied.push(this.apply(next));
        }
      }
    }
  }

  private remember(change: Change): void {
    this.dropEarly(change.dot);
    this.recent.push(Object.freeze(change));
    this.recentBytes += bytesOf(change);
    if (this.recentBytes <= this.bufferBytes) return;
    const dropped = this.recent.splice(0, Math.ceil(this.recent.length / 4));
    for (const old of dropped) this.recentBytes -= bytesOf(old);
  }

  private dropEarly({ actor, counter }: Dot): void {
    const changes = this.early.get(actor);
    const change = changes?.get(counter);
    if (changes === undefined || change === undefined) return;
    this.earlyBytes -= bytesOf(change);
    changes.delete(counter);
    if (changes.size === 0) this.early.delete(actor);
  }

  private enter(generation: Generation): void {
    this.generation = generation;
    for (const actor of this.actors) if (isPruned(generation, actor)) this.setCounter(actor, 0);
    for (const changes of this.early.values()) {
      for (const { dot } of changes.values()) if (this.hasSeen(dot)) this.dropEarly(dot);
    }
  }

  private setCounter(actor: Actor, counter: number): void {
    this.digest ^= hashOf(actor, this.counterOf(actor)) ^ hashOf(actor, counter);
    if (counter === 0) this.counters.delete(actor);
    else this.counters.set(actor, counter);
  }
}

function hashOf(actor: Actor, counter: number): number {
  return counter === 0 ? 0 : shortFingerprint([actor, counter]);
}
