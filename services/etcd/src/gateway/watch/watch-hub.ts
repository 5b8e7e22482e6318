/**
 * Delivers the store's changes to watchers, in rounds of a few milliseconds. Watchers at the same position in the
 * history are served together, as a `WatcherGroup`.
 *
 * Most watchers are *synced*: they form the group that follows the store. Watchers that started at an earlier revision
 * or read slowly are *lagging*: their groups read the history until they have caught up. A watcher that cannot accept
 * more is *stalled*, and is in no group until it is ready again. So no watcher delays another, and the server buffers
 * no events.
 */

import type { Clock } from "@quorate/service";

import { type EtcdStore } from "../../state/store.ts";
import { type Watcher, WatcherGroup } from "./watcher-group.ts";

/**
 * Events are delivered in rounds, between which the event loop runs. A round ends after `ROUND_MS` or after
 * `ROUND_WORK` units of work. The second limit is needed because the costly socket writes happen after the round, where
 * its timer does not see them.
 */
const ROUND_MS = 5;
const ROUND_WORK = 8192;
/**
 * On a busy node, a round of event deliveries may take as long as it had to wait for other work. That keeps watchers
 * from starving. But it never takes more than this many times `ROUND_MS`.
 */
const MAX_ROUNDS = 8;
/** A watcher that is behind joins an existing group if that group is at most this many revisions further back. */
const NEAR_REVISIONS = 16_384;

export class WatchHub {
  /** The number of events that the streams have sent, for the metrics. */
  sentEvents = 0;
  private readonly store: EtcdStore;
  private readonly onSettled: () => void;
  private readonly clock: Clock;
  private synced: WatcherGroup;
  /** The groups of watchers that are still reading older history, in round-robin order. */
  private readonly lagging = new Set<WatcherGroup>();
  private readonly stalled = new Set<Watcher>();
  private cancelRound: (() => void) | undefined;
  /** Whether delivery to the up-to-date watchers ran out of time, and is scheduled to continue. */
  private isOverdue = false;
  private isClosed = false;

  /** @param onSettled - Called after deliveries, when {@link hasSeenAll} may have changed. */
  constructor(store: EtcdStore, onSettled: () => void, clock: Clock) {
    this.clock = clock;
    this.store = store;
    this.onSettled = onSettled;
    this.synced = this.groupAt(store.revision + 1);
  }

  /** Number of all watchers. */
  get size(): number {
    return this.synced.size + this.slow;
  }

  /** Number of watchers that are behind, or paused because their client does not read. */
  get slow(): number {
    let slow = this.stalled.size;
    for (const group of this.lagging) slow += group.size;
    return slow;
  }

  /** Whether the store has changes that the synced watchers have not received yet. */
  get isBehind(): boolean {
    return this.synced.isBehind;
  }

  add(watcher: Watcher): void {
    const { next } = watcher;
    const { compactRevision } = this.store;
    if (next < compactRevision) return watcher.lost(compactRevision);
    const group = next >= this.synced.limit ? this.synced : this.laggingAt(next);
    group.add(watcher);
    if (group.isBehind) this.scheduleRound();
  }

  remove(watcher: Watcher): void {
    if (this.synced.remove(watcher) || this.stalled.delete(watcher)) return;
    for (const group of this.lagging) if (group.remove(watcher)) return;
  }

  /** Whether a watcher has received all events up to the current revision. */
  hasSeenAll(watcher: Watcher): boolean {
    // A watcher whose start revision is still in the future does not count as up to date.
    const isFuture = watcher.next > this.store.revision + 1;
    return !isFuture && !this.synced.isBehind && this.synced.has(watcher);
  }

  /** Resumes deliveries to a stalled watcher that is ready again. */
  resume(watcher: Watcher): void {
    if (this.stalled.delete(watcher)) this.add(watcher);
  }

  /**
   * Delivers the store's new changes to the watchers that were up to date. What does not fit into the time budget is
   * delivered later.
   */
  advance(): void {
    if (this.isOverdue || this.isClosed) return;
    this.feedSynced(1);
    this.onSettled();
  }

  close(): void {
    this.isClosed = true;
    this.cancelRound?.();
    for (const group of [this.synced, ...this.lagging]) group.dissolve();
    this.lagging.clear();
    this.stalled.clear();
  }

  private groupAt(next: number): WatcherGroup {
    return new WatcherGroup(this.store, next, (watcher) => this.stalled.add(watcher));
  }

  private laggingAt(next: number): WatcherGroup {
    for (const group of this.lagging) {
      if (group.limit <= next && next - group.next <= NEAR_REVISIONS) return group;
    }
    const group = this.groupAt(next);
    this.lagging.add(group);
    return group;
  }

  private scheduleRound(): void {
    if (this.isClosed || this.cancelRound !== undefined) return;
    const since = this.clock.now();
    this.cancelRound = this.clock.soon(() => {
      this.cancelRound = undefined;
      const rounds = Math.min(Math.max(1, (this.clock.now() - since) / ROUND_MS), MAX_ROUNDS);
      this.feedSynced(rounds);
      this.feedLagging(rounds);
      this.onSettled();
    });
  }

  private feedSynced(rounds: number): void {
    this.isOverdue = false;
    if (this.synced.isLost) {
      const lost = this.synced;
      this.synced = this.groupAt(this.store.revision + 1);
      for (const watcher of lost.dissolve()) this.add(watcher);
    }
    const { synced } = this;
    synced.step();
    if (synced.isBehind) this.repeat(rounds, () => (synced.isBehind ? synced.step() : Infinity));
    this.isOverdue = synced.isBehind;
    if (this.isOverdue) this.scheduleRound();
  }

  private feedLagging(rounds: number): void {
    this.repeat(rounds, () => {
      const [group] = this.lagging;
      if (group === undefined) return Infinity;
      const work = group.isLost ? 1 : group.step();
      // Move the group to the end of the queue, so that every group gets its turn.
      this.lagging.delete(group);
      const hasArrived = group.next >= this.synced.limit;
      if (!hasArrived && !group.isLost) this.lagging.add(group);
      else for (const watcher of group.dissolve()) this.add(watcher);
      return work;
    });
    if (this.lagging.size > 0) this.scheduleRound();
  }

  /**
   * Repeats `step` until its budget is used up. The budget is `rounds` times `ROUND_MS` of time, or `rounds` times
   * `ROUND_WORK` of work.
   * @param step - Returns the work that it has done, or Infinity if there was none left.
   */
  private repeat(rounds: number, step: () => number): void {
    const end = this.clock.now() + rounds * ROUND_MS;
    let left = rounds * ROUND_WORK;
    do left -= step();
    while (left > 0 && this.clock.now() < end);
  }
}
