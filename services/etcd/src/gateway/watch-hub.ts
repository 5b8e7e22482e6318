/**
 * Delivers changes of the store to watchers.
 *
 * A watcher is *synced* when it has received everything up to the current revision. New changes are
 * read once and delivered to the synced watchers of their keys and ranges. Watchers that started at
 * an earlier revision or read slowly are *lagging*: they receive bounded batches from the store's
 * history until they have caught up. So no watcher delays another, and the server buffers no events
 * for them. A lagging watcher that cannot accept more is *stalled* until it is ready again.
 */

import type { Clock } from "@quorate/service";

import { type Changes, type Event } from "../state/changes.ts";
import { type EtcdStore } from "../state/store.ts";
import { type Binary, NO_END } from "../wire/binary.ts";

export interface WatchTarget {
  readonly key: Binary;
  readonly rangeEnd: Binary;
  readonly prevKv: boolean;
  readonly hidePuts: boolean;
  readonly hideDeletes: boolean;
}

export interface Watcher {
  readonly target: WatchTarget;
  /** The first revision that was not delivered. Only the hub changes this. */
  next: number;
  /**
   * Delivers complete revisions up to `revision`. Events may include previous values that were not
   * requested.
   */
  deliver(events: readonly Event[], revision: number): void;
  /**
   * Events for this watcher were compacted before they were delivered. Called once; the watcher is
   * removed afterwards.
   */
  lost(compactRevision: number): void;
  /**
   * Whether the watcher can accept more events now. If not, {@link WatchHub.resume} must follow.
   */
  readonly ready: boolean;
}

/** Number of events after which a batch ends, at the next end of a revision. */
const BATCH_EVENTS = 1000;
const BATCH_BYTES = 1 << 20;
/** Maximum number of watchers and events in one round. */
const ROUND_WATCHERS = 64;
const ROUND_EVENTS = 4 * BATCH_EVENTS;
/** Time after which a round ends, since events may be large. */
const ROUND_MS = 5;

export class WatchHub {
  private readonly store: EtcdStore;
  private readonly onSettled: () => void;
  /** All events before this revision were delivered to the synced watchers. */
  private next: number;
  private readonly byKey = new Map<Binary, Set<Watcher>>();
  private readonly ranges = new Set<Watcher>();
  private readonly lagging = new Set<Watcher>();
  private readonly stalled = new Set<Watcher>();
  private readonly clock: Clock;
  private cancelRound: (() => void) | undefined;
  /** Number of synced watchers that request previous values. */
  private wantPrevious = 0;
  private syncedCount = 0;

  /** @param onSettled - Called after deliveries, when {@link hasSeenAll} may have changed. */
  constructor(store: EtcdStore, onSettled: () => void, clock: Clock) {
    this.clock = clock;
    this.store = store;
    this.onSettled = onSettled;
    this.next = store.revision + 1;
  }

  /** All watchers. */
  get size(): number {
    return this.syncedCount + this.slow;
  }

  /** Number of lagging watchers. */
  get slow(): number {
    return this.lagging.size + this.stalled.size;
  }

  add(watcher: Watcher): void {
    if (watcher.next <= this.store.revision) this.lag(watcher);
    else this.sync(watcher);
  }

  remove(watcher: Watcher): void {
    if (!this.lagging.delete(watcher) && !this.stalled.delete(watcher)) this.unsync(watcher);
  }

  /** Whether a watcher has received all events up to the current revision. */
  hasSeenAll(watcher: Watcher): boolean {
    const { revision } = this.store;
    // A watcher of a future revision is not up to date.
    if (this.next <= revision || watcher.next > revision + 1) return false;
    return !this.lagging.has(watcher) && !this.stalled.has(watcher);
  }

  /** A stalled watcher is ready again. */
  resume(watcher: Watcher): void {
    if (this.stalled.delete(watcher)) this.lag(watcher);
  }

  /** Delivers new changes of the store to the synced watchers. */
  advance(): void {
    const last = this.store.revision;
    while (this.next <= last) {
      if (this.syncedCount === 0) {
        this.next = last + 1;
        break;
      }
      const from = this.next;
      const changes = this.read(from, "\0", NO_END, this.wantPrevious > 0, this.isWatched);
      if (changes.type === "compacted") {
        // A snapshot replaced the changes in between, so each watcher catches up separately.
        this.next = last + 1;
        for (const watcher of this.synced())
          if (watcher.next <= last) this.fallBehind(watcher, from);
        break;
      }
      this.next = changes.next;
      this.distribute(changes.events, from);
    }
    this.onSettled();
  }

  close(): void {
    this.cancelRound?.();
    this.cancelRound = undefined;
    for (const watchers of [this.byKey, this.ranges, this.lagging, this.stalled]) watchers.clear();
    this.syncedCount = 0;
    this.wantPrevious = 0;
  }

  /** Delivers the events from revision `from` up to `this.next` to the synced watchers. */
  private distribute(events: readonly Event[], from: number): void {
    const told = new Map<Watcher, Event[]>();
    for (const event of events) {
      const watchers = this.byKey.get(event.kv.key);
      if (watchers !== undefined) for (const watcher of watchers) collect(told, watcher, event);
      for (const watcher of this.ranges) {
        if (covers(watcher.target, event.kv.key)) collect(told, watcher, event);
      }
    }
    const { next } = this;
    for (const [watcher, wanted] of told) {
      if (watcher.ready) {
        watcher.next = next;
        watcher.deliver(wanted, next - 1);
      } else this.fallBehind(watcher, from);
    }
  }

  /** Makes a synced watcher lagging: it has missed the events since `from`. */
  private fallBehind(watcher: Watcher, from: number): void {
    this.unsync(watcher);
    // The position of a synced watcher is updated only when it receives events.
    if (watcher.next < from) watcher.next = from;
    if (watcher.ready) this.lag(watcher);
    else this.stalled.add(watcher);
  }

  private feedLagging(): void {
    this.cancelRound = undefined;
    let watchers = Math.min(this.lagging.size, ROUND_WATCHERS);
    let events = ROUND_EVENTS;
    const end = this.clock.now() + ROUND_MS;
    for (const watcher of this.lagging) {
      if (watchers-- === 0 || events <= 0 || this.clock.now() > end) break;
      // Moves the watcher to the end of the queue, so that all have a turn.
      this.lagging.delete(watcher);
      if (watcher.ready) {
        this.lagging.add(watcher);
        events -= this.feed(watcher);
      } else this.stalled.add(watcher);
    }
    if (this.lagging.size > 0) this.scheduleRound();
    this.onSettled();
  }

  /** Delivers a batch to a lagging watcher. Returns the number of events. */
  private feed(watcher: Watcher): number {
    const { key, rangeEnd, prevKv } = watcher.target;
    const changes = this.read(watcher.next, key, rangeEnd, prevKv);
    if (changes.type === "compacted") {
      this.lagging.delete(watcher);
      watcher.lost(changes.compactRevision);
      return 0;
    }
    const events = changes.events.filter((event) => wants(watcher.target, event));
    watcher.next = changes.next;
    if (events.length > 0) watcher.deliver(events, changes.next - 1);
    // The watcher may have been removed during the delivery.
    if (watcher.next > this.store.revision && this.lagging.delete(watcher)) this.sync(watcher);
    return events.length;
  }

  /** Spares the events of a large deletion that no synced watcher covers. */
  private readonly isWatched = (key: Binary): boolean => {
    for (const { target } of this.ranges) if (covers(target, key)) return true;
    return this.byKey.has(key);
  };

  private read(
    from: number,
    key: Binary,
    rangeEnd: Binary,
    prevKv: boolean,
    isWanted?: (key: Binary) => boolean,
  ): Changes {
    const limits = { maxEvents: BATCH_EVENTS, maxBytes: BATCH_BYTES, isWanted };
    return this.store.changes({ from, key, rangeEnd, prevKv, ...limits });
  }

  private lag(watcher: Watcher): void {
    this.lagging.add(watcher);
    this.scheduleRound();
  }

  private scheduleRound(): void {
    this.cancelRound ??= this.clock.soon(() => this.feedLagging());
  }

  private sync(watcher: Watcher): void {
    const { key, rangeEnd, prevKv } = watcher.target;
    this.syncedCount++;
    if (prevKv) this.wantPrevious++;
    if (rangeEnd !== "") {
      this.ranges.add(watcher);
      return;
    }
    const watchers = this.byKey.get(key);
    if (watchers === undefined) this.byKey.set(key, new Set([watcher]));
    else watchers.add(watcher);
  }

  private unsync(watcher: Watcher): void {
    const { key, prevKv } = watcher.target;
    const watchers = this.byKey.get(key);
    if (!this.ranges.delete(watcher) && watchers?.delete(watcher) !== true) return;
    if (watchers?.size === 0) this.byKey.delete(key);
    this.syncedCount--;
    if (prevKv) this.wantPrevious--;
  }

  private synced(): readonly Watcher[] {
    const exact = Array.from(this.byKey.values(), (watchers) => Array.from(watchers));
    return [...this.ranges, ...exact.flat()];
  }
}

function collect(told: Map<Watcher, Event[]>, watcher: Watcher, event: Event): void {
  // The watcher may start at a later revision, or have received this one already.
  if (event.kv.modRevision < watcher.next || !wants(watcher.target, event)) return;
  const events = told.get(watcher);
  if (events === undefined) told.set(watcher, [event]);
  else events.push(event);
}

function wants(target: WatchTarget, event: Event): boolean {
  return event.type === "put" ? !target.hidePuts : !target.hideDeletes;
}

function covers({ key, rangeEnd }: WatchTarget, changed: Binary): boolean {
  return changed >= key && (rangeEnd === NO_END || changed < rangeEnd);
}
