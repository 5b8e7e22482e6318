/**
 * One replica of the mesh's data, which applies changes in causal order. It has a dot store, a version vector,
 * and a generation, which says which actors are pruned.
 * Replicas with the same generation and version have the same store (mesh-I1).
 *
 * A change names only its own dot and the dots that it removes, so its size does not depend on the number of members.
 */

import { type Actor, type Dot, VersionVector } from "@quorate/clocks";
import { shortFingerprint } from "@quorate/kernel";

import {
  bytesOf,
  type Change,
  type Collection,
  type Increment,
  isOfType,
  NEVER,
  sameDot,
  type Write,
} from "./change.ts";
import { FIRST, follows, type Generation, isPruned, keepsAll } from "./generation.ts";
import { type Missing, RecentChanges } from "./recent-changes.ts";
import { Store } from "./store.ts";
import type { Rows } from "./table.ts";

/** Says which changes a replica's data reflects. */
export interface StateHeader {
  readonly generation: Generation;
  readonly version: VersionVector;
}

/** The whole state of a replica. */
export interface Snapshot extends StateHeader {
  readonly rows: Rows;
}

/**
 * Changes that arrive before their predecessors wait in a buffer, which has room for at least this many times
 * `bufferBytes`. By default that equals what a connection queues, because a slow member has to read that whole queue
 * before it gets to the state that fills its gap.
 */
const EARLY_BUFFERS = 16;

export class CausalReplica {
  readonly store: Store = new Store();
  generation: Generation = FIRST;
  /** A hash of the version. */
  digest = 0;
  /** The estimated size of all changes that this replica has applied. It sets the pace of a state transfer. */
  changedBytes = 0;
  /** The number of applied changes of each actor that is not pruned. */
  protected readonly counters: Map<Actor, number> = new Map();
  /** Local changes that have not been handed to the broadcast yet. */
  private unsent: Change[] = [];
  private readonly recent: RecentChanges;
  /** Changes that arrived before their causal predecessors, by actor and counter. */
  private readonly early: Map<Actor, Map<number, Change>> = new Map();
  private earlyBytes = 0;
  private readonly bufferBytes: number;

  /**
   * Creates an empty replica.
   * @param bufferBytes - The size limit of `recent`.
   */
  constructor(bufferBytes: number) {
    this.bufferBytes = bufferBytes;
    this.recent = new RecentChanges(bufferBytes);
  }

  get version(): VersionVector {
    return VersionVector.of(this.counters);
  }

  /** Whether this replica has never had a change. */
  get isBlank(): boolean {
    return this.counters.size === 0 && this.generation.id === FIRST.id;
  }

  get header(): StateHeader {
    return { generation: this.generation, version: this.version };
  }

  /** Whether this replica has every change of the replica that `header` describes. */
  includes({ generation, version }: StateHeader): boolean {
    if (generation.id !== this.generation.id && !follows(this.generation, generation)) return false;
    return version.actors.every((actor) => this.hasSeen({ actor, counter: version.get(actor) }));
  }

  /** The actors in the version. */
  get actors(): readonly Actor[] {
    return [...this.counters.keys()];
  }

  counterOf(actor: Actor): number {
    return this.counters.get(actor) ?? 0;
  }

  /**
   * Applies a local write. In a presence it replaces only this actor's entry, and in the other types all entries of the
   * key. Returns the change, or `undefined` if there was nothing to delete.
   */
  write(actor: Actor, write: Write): Change | undefined {
    const { collection, key } = write;
    const dots = this.store.at(collection, key).map(({ dot }) => dot);
    const isPerActor = isOfType(collection, "presence");
    return this.replace(actor, write, isPerActor ? dots.filter((dot) => dot.actor === actor) : dots);
  }

  /** Removes all entries of a key, whoever wrote them. Returns the change, or `undefined` if there were none. */
  delete(actor: Actor, collection: Collection, key: string): Change | undefined {
    const dots = this.store.at(collection, key).map(({ dot }) => dot);
    return this.replace(actor, { collection, key, value: undefined }, dots);
  }

  /**
   * Adds to a counter's entry, or creates one. If the counter has several entries, one with an expiry time is
   * preferred. All members then count in the same window of a rate limit, and the window's increments expire together
   * (mesh-R9).
   */
  increment(actor: Actor, { collection, amount, nowMs, expiresMs = NEVER }: Increment): Change {
    const entries = this.store.at(collection, "", nowMs);
    const window = entries.findLast((entry) => entry.expiresMs !== NEVER);
    const target = (window ?? (expiresMs === NEVER ? entries[0] : undefined))?.dot;
    const last = this.unsent.at(-1);
    // Consecutive unsent increments of the same entry are merged into one change.
    const isMerged = last !== undefined && target !== undefined && sameDot(last.target ?? last.dot, target);
    const change: Change = {
      dot: isMerged ? last.dot : this.nextDot(actor),
      collection,
      key: "",
      value: `${amount}`,
      expiresMs: target === undefined ? expiresMs : NEVER,
      removes: [],
      target,
    };
    this.store.apply(change);
    if (isMerged) this.unsent.pop();
    this.unsent.push(isMerged ? { ...last, value: `${Number(last.value) + amount}` } : change);
    return change;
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

  /** The changes that a replica with this version needs next, and that are no longer among the recent ones. */
  gaps(version: VersionVector): readonly Dot[] {
    return this.recent.gaps(version, this.counters);
  }

  /** The next changes that a replica with this version lacks. They are of use only if it has no {@link gaps}. */
  since(version: VersionVector): Missing {
    return this.recent.since(version, this.counters);
  }

  snapshot(): Snapshot {
    return { ...this.header, rows: this.store.rows() };
  }

  /**
   * Sets a piece of another replica's state aside. It has no effect on the data until {@link join}, {@link rebase} or
   * {@link restore} takes in all pieces at once (mesh-R11).
   */
  stage(rows: Rows): void {
    this.store.stage(rows, (dot) => this.hasSeen(dot));
  }

  /**
   * Merges the state that {@link stage} has collected from another replica. That replica must have pruned every actor
   * that this one has pruned. If it has pruned further actors, its state must include all of their changes that this
   * replica has. Returns the buffered changes that the merge made applicable.
   */
  join({ generation, version }: StateHeader): readonly Change[] {
    this.store.join({
      seenHere: (dot) => this.hasSeen(dot),
      seenThere: ({ actor, counter }) => version.has(actor, counter) || isPruned(generation, actor),
      isNewerThere: (actor) => version.get(actor) > this.counterOf(actor) || isPruned(generation, actor),
    });
    for (const actor of version.actors) this.skipTo(actor, version.get(actor));
    this.enter(generation);
    const applied: Change[] = [];
    this.applyEarly(applied);
    return applied;
  }

  /**
   * Replaces this replica's state by the staged one, after a partition in which both sides pruned different actors and
   * the other side won. Then applies the recent changes again, except those of pruned actors (mesh-R7), and returns
   * them.
   */
  rebase(theirs: StateHeader): readonly Change[] {
    const recent = this.recent.all();
    this.restore(theirs);
    return this.receive(recent);
  }

  /** Replaces the state by the staged one. */
  restore({ generation, version }: StateHeader): void {
    this.recent.clear();
    this.store.join({ seenHere: () => false, seenThere: () => true, isNewerThere: () => true });
    for (const actor of this.actors) this.setCounter(actor, 0);
    for (const actor of version.actors) this.skipTo(actor, version.get(actor));
    this.enter(generation);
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
  hasSeen({ actor, counter }: Dot): boolean {
    const known = this.counters.get(actor);
    return known === undefined ? isPruned(this.generation, actor) : counter <= known;
  }

  protected isReady({ dot, removes, target }: Change): boolean {
    if (dot.counter !== this.counterOf(dot.actor) + 1) return false;
    if (target !== undefined && !this.hasSeen(target)) return false;
    return removes.every((removed) => this.hasSeen(removed));
  }

  private replace(actor: Actor, write: Write, removes: readonly Dot[]): Change | undefined {
    const { collection, key, value, expiresMs = NEVER } = write;
    if (value === undefined && removes.length === 0) return undefined;
    // Consecutive unsent writes to the same key are merged into one change.
    const last = this.unsent.at(-1);
    const isMerged = last?.collection === collection && last.key === key && last.target === undefined;
    const dot = isMerged ? last.dot : this.nextDot(actor);
    const change = { dot, collection, key, value, expiresMs, removes, target: undefined };
    this.store.apply(change);
    if (isMerged) {
      const others = removes.filter((removed) => !sameDot(removed, dot));
      this.unsent[this.unsent.length - 1] = { ...change, removes: [...last.removes, ...others] };
    } else this.unsent.push(change);
    return change;
  }

  private nextDot(actor: Actor): Dot {
    const counter = this.counterOf(actor) + 1;
    this.setCounter(actor, counter);
    return Object.freeze({ actor, counter });
  }

  /**
   * Advances an actor's counter after a state transfer. The skipped changes never arrived one by one, so this replica
   * cannot resend them to others.
   */
  private skipTo(actor: Actor, counter: number): void {
    if (counter <= this.counterOf(actor)) return;
    this.setCounter(actor, counter);
    this.recent.markAbsent(actor, counter);
  }

  private apply(change: Change): Change {
    this.store.apply(change);
    this.setCounter(change.dot.actor, change.dot.counter);
    this.remember(change);
    return change;
  }

  /**
   * Buffers a change that arrived before its predecessors.
   *
   * A member that receives a state needs all changes that follow the snapshot, or else it needs the next state right
   * away. The transfer takes longer for a larger state, so the buffer's limit grows with the state. A full buffer is
   * emptied instead of refusing the newest changes, because anti-entropy or the state supplies the older ones.
   */
  private postpone(change: Change): void {
    if (this.earlyBytes > EARLY_BUFFERS * this.bufferBytes + this.store.bytes + this.store.stagedBytes) {
      this.early.clear();
      this.earlyBytes = 0;
    }
    const { actor, counter } = change.dot;
    const changes = this.early.get(actor) ?? new Map<number, Change>();
    if (changes.has(counter)) return;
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
    this.recent.add(change);
    this.changedBytes += bytesOf(change);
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
    this.recent.forgetOthers(this.counters);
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
