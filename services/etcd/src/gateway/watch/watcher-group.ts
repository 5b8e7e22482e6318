/**
 * Watchers at the same position in the history form a group, like etcd's `watcherGroup`. The group reads each change
 * once for all of them, and a change costs nothing for watchers of other keys. Watchers with the same target (key range
 * and options) share one list of events.
 */

import type { Work } from "@quorate/consensus";

import { Events } from "../../state/changes.ts";
import { isPut, type LogPosition } from "../../state/log.ts";
import type { Pin } from "../../state/pin.ts";
import { STEP_COST } from "../../state/segment.ts";
import type { EtcdStore } from "../../state/store.ts";
import { type KeyRange, limitOf } from "../../state/view.ts";
import { type Interval, RangeTree } from "./range-tree.ts";

export interface WatchTarget extends KeyRange {
  readonly prevKv: boolean;
  readonly hidePuts: boolean;
  readonly hideDeletes: boolean;
}

export interface Watcher {
  readonly target: WatchTarget;
  /**
   * The first revision that this watcher may still need. While the watcher is in a watcher group, the group tracks the
   * position and this field may lag behind. Only `WatchHub` changes it.
   */
  next: number;
  /**
   * Receives the events of whole revisions, up to `revision`. After this call returns, compaction may remove the
   * events. A watcher that wants to read them later must prevent that with `events.pin.copy()`.
   */
  deliver(events: Events, revision: number): void;
  /**
   * Called if events for this watcher were compacted before they could be delivered. It is called once, after the
   * watcher has been removed.
   */
  lost(compactRevision: number): void;
  /**
   * Whether the watcher can accept more events now. If it cannot, its owner must call `WatchHub.resume` once it can.
   */
  readonly ready: boolean;
}

/** The watchers that have the same key range and options, and so get the same events. */
interface TargetWatchers extends Interval {
  readonly target: WatchTarget;
  readonly watchers: Set<Watcher>;
}

/**
 * Events are delivered in batches of whole revisions. A batch ends once it has this many changes. It also ends once
 * sending the events for one key range would use up a whole step's budget (`STEP_WORK`).
 */
const BATCH_CHANGES = 4096;
/**
 * How much work a group of watchers may do before it yields. Examining a change costs 1 unit, and so does sending a
 * kilobyte.
 */
const STEP_WORK = 1024;
/**
 * The cost of one delivery to a watcher, in the units of `STEP_WORK`. It is high because each delivery may cause a
 * socket write at the end of the event-loop turn.
 */
const DELIVERY_WORK = 8;
/** A string that sorts after every key, since the characters of keys are bytes. */
const LAST = "\u0100";

export class WatcherGroup {
  /** The group's position: the first revision whose events have not been delivered yet. */
  next: number;
  /**
   * The first revision after the batch of events that is being delivered. A new watcher can join this group only if it
   * needs no revision before this one.
   */
  limit: number;
  private readonly store: EtcdStore;
  private readonly onStalled: (watcher: Watcher) => void;
  /**
   * Keeps the changes from {@link next} on readable, so that the watchers receive them even if they are compacted
   * meanwhile.
   */
  private pin: Pin;
  private readonly members = new Map<Watcher, TargetWatchers>();
  private readonly byTarget = new Map<string, TargetWatchers>();
  private readonly tree = new RangeTree<TargetWatchers>();
  private batch: Work<void> | undefined;
  /** Units of work done in the current step. */
  private work = 0;
  /** The store's compaction revision at the time of the last call of {@link step}. */
  private compacted: number;

  /**
   * @param next - The first revision to deliver, which must not be compacted.
   * @param onStalled - Receives a watcher that has left the group because it could not accept its events.
   */
  constructor(store: EtcdStore, next: number, onStalled: (watcher: Watcher) => void) {
    this.store = store;
    this.next = next;
    this.limit = next;
    this.onStalled = onStalled;
    this.pin = store.pin();
    this.compacted = store.compactRevision;
  }

  get size(): number {
    return this.members.size;
  }

  get isBehind(): boolean {
    return this.next <= this.store.revision;
  }

  /**
   * Whether the changes that these watchers need next are gone. That happens when an installed snapshot lacks them, or
   * when the watchers stay behind through two compactions. After one compaction the history is still kept for them, but
   * slow watchers must not keep it forever.
   */
  get isLost(): boolean {
    const { compactRevision } = this.store;
    if (this.pin.isLost) return this.next < compactRevision;
    return this.next < this.compacted && this.compacted < compactRevision;
  }

  has(watcher: Watcher): boolean {
    return this.members.has(watcher);
  }

  add(watcher: Watcher): void {
    const { target } = watcher;
    const { key, rangeEnd, prevKv, hidePuts, hideDeletes } = target;
    const id = `${+prevKv}${+hidePuts}${+hideDeletes}${key.length} ${key}${rangeEnd}`;
    let entry = this.byTarget.get(id);
    if (entry === undefined) {
      entry = { id, key, end: limitOf(target) ?? LAST, target, watchers: new Set() };
      this.byTarget.set(id, entry);
      this.tree.add(entry);
    }
    entry.watchers.add(watcher);
    this.members.set(watcher, entry);
  }

  /** Removes a watcher, and returns whether it was in this group. */
  remove(watcher: Watcher): boolean {
    const entry = this.members.get(watcher);
    if (entry === undefined) return false;
    this.members.delete(watcher);
    entry.watchers.delete(watcher);
    if (entry.watchers.size === 0) {
      this.byTarget.delete(entry.id);
      this.tree.remove(entry);
    }
    return true;
  }

  /**
   * Does a bounded part of the pending deliveries, and returns the units of work done. Call it only while {@link
   * isLost} is false.
   */
  step(): number {
    const { store } = this;
    this.work = 1;
    this.compacted = store.compactRevision;
    if (this.size === 0) this.next = store.revision + 1;
    if (this.size === 0 || this.pin.isLost) this.batch = undefined;
    if (this.pin.isLost) this.renewPin();
    // Clear `this.batch` while the batch runs, so that it is dropped if it throws. The next step then starts a new
    // batch, which skips the events that were already delivered.
    const batch = this.batch ?? (this.isBehind ? this.deliverBatch() : undefined);
    this.batch = undefined;
    if (batch?.next().done === false) this.batch = batch;
    else {
      this.limit = this.next;
      if (this.pin.blocksSweep && this.next > store.compactRevision) this.renewPin();
    }
    return this.work;
  }

  /** Ends the group and returns its watchers, each with its `next` brought up to the group's position. */
  dissolve(): readonly Watcher[] {
    const watchers = [...this.members.keys()];
    for (const watcher of watchers) watcher.next = Math.max(watcher.next, this.next);
    for (const { watchers: each } of this.byTarget.values()) each.clear();
    this.members.clear();
    this.pin.release();
    return watchers;
  }

  private renewPin(): void {
    this.pin.release();
    this.pin = this.store.pin();
  }

  private *deliverBatch(): Work<void> {
    const lists = yield* this.collect();
    let cost = 0;
    for (const [{ watchers }, events] of lists) {
      if (cost >= STEP_COST) {
        cost = 0;
        yield;
      }
      cost += events.cost;
      for (const watcher of watchers) {
        if (watcher.next > events.last) continue;
        this.deliver(watcher, events.since(watcher.next));
        if (this.spend(DELIVERY_WORK + (events.isSmall ? events.bytes >> 10 : 0))) yield;
      }
    }
    this.next = this.limit;
  }

  /**
   * Reads the next batch of changes, and collects the events for each target. Sets {@link limit} to the end of the
   * batch.
   */
  private *collect(): Work<ReadonlyMap<TargetWatchers, Events>> {
    const lists = new Map<TargetWatchers, Events>();
    this.limit = this.store.revision + 1;
    let [revision, changes, isFull] = [this.next, 0, false];
    let place: LogPosition;
    const add = (entry: TargetWatchers): void => {
      const { prevKv, hidePuts, hideDeletes } = entry.target;
      if (isPut(place) ? hidePuts : hideDeletes) return;
      let events = lists.get(entry);
      if (events === undefined) lists.set(entry, (events = new Events(this.pin, prevKv)));
      events.add(place);
      isFull ||= events.cost >= STEP_COST;
      this.work++;
    };
    for (place of this.pin.keyspace.log.from(this.next)) {
      const mod = place.segment.modAt(place.slot);
      if (mod > revision && (isFull || changes >= BATCH_CHANGES)) this.limit = Math.min(mod, this.limit);
      if (mod >= this.limit) break;
      revision = mod;
      changes++;
      this.tree.around(place.segment.keyAt(place.slot), add);
      if (this.spend(1)) yield;
    }
    return lists;
  }

  private deliver(watcher: Watcher, events: Events): void {
    if (watcher.ready) {
      watcher.next = this.limit;
      watcher.deliver(events, this.limit - 1);
    } else {
      watcher.next = events.first;
      this.remove(watcher);
      this.onStalled(watcher);
    }
  }

  /** Counts work against the step's budget, and returns whether the step must end. */
  private spend(work: number): boolean {
    this.work += work;
    return this.work >= STEP_WORK;
  }
}
