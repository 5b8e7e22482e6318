/**
 * Expires replicated items with a time to live: etcd leases and ZooKeeper sessions.
 *
 * Renewals are commands in the log. Each member measures the time since it applied the last one with its own
 * monotonic clock, and the leader proposes to expire the items that are due. A change of leader neither shortens nor
 * restarts the time, since the new leader has measured it too. Time without a leader does not count, since nothing can
 * be renewed then: clients keep their items when the group gets its quorum back.
 *
 * The expiry command must name the last renewal that the leader has applied, and have no effect if a later one
 * precedes it in the log. So no item expires after its renewal was acknowledged, whatever the leaders' clocks do.
 */

import type { Clock } from "./clock.ts";

/** The state machine's items. A renewal replaces an item by another object and never modifies it. */
export interface ExpiringSet<T extends { readonly id: string | number }> {
  /** All items. They are read over several turns of the event loop, in which the set may change. */
  all(): Iterable<T>;
  has(id: T["id"]): boolean;
  /** Time to live after a renewal, in milliseconds. */
  ttlMs(item: T): number;
  /** A command that expires `items`, except those renewed meanwhile. */
  expireCommand(items: readonly T[]): Uint8Array;
}

/** The part of a `Group` that is used here. */
export interface ExpiringGroup {
  readonly isLeader: boolean;
  status(): { readonly leader: string | undefined };
  submit(command: Uint8Array, onResponse: () => void): void;
}

interface Reading<T> {
  item: T;
  /** The value of `now` at which this renewal was applied. */
  at: number;
}

/** Interval of the checks. */
const SCAN_MS = 500;
/** A check of many items takes several steps, so that heartbeats between nodes are not delayed. */
const STEP_EVERY_MS = 50;
const STEP_MS = 5;
/** Items between two looks at the clock. */
const STEP_ITEMS = 1024;
/** Maximum number of items in one command. */
const BATCH = 500;
/** A new leader expires nothing for this time, so that clients can reconnect to it. */
const GRACE_MS = 2000;

export class Expiry<T extends { readonly id: string | number }> {
  private readonly items: ExpiringSet<T>;
  private readonly group: ExpiringGroup;
  private readonly clock: Clock;
  private readonly readings = new Map<T["id"], Reading<T>>();
  private readonly stopScanning: () => void;
  /** Time without a leader. */
  private pausedMs = 0;
  private steppedAt: number;
  private scannedAt: number;
  /** The rest of the current check. */
  private scanning: Iterator<void> | undefined;
  private leadingSince: number | undefined;
  private expiring = false;

  constructor(items: ExpiringSet<T>, group: ExpiringGroup, clock: Clock) {
    this.items = items;
    this.group = group;
    this.clock = clock;
    this.steppedAt = clock.now();
    this.scannedAt = clock.now();
    this.stopScanning = clock.every(STEP_EVERY_MS, () => this.step());
  }

  /** Milliseconds until `item` is due; at least 0. */
  remainingMs(item: T): number {
    const reading = this.readings.get(item.id);
    const ttlMs = this.items.ttlMs(item);
    if (reading === undefined || reading.item !== item) return ttlMs;
    return Math.max(0, ttlMs - (this.now - reading.at));
  }

  close(): void {
    this.stopScanning();
  }

  /** Milliseconds with a leader. */
  private get now(): number {
    return this.clock.now() - this.pausedMs;
  }

  private step(): void {
    const steppedAt = this.clock.now();
    if (this.group.status().leader === undefined) this.pausedMs += steppedAt - this.steppedAt;
    this.steppedAt = steppedAt;
    if (!this.group.isLeader) this.leadingSince = undefined;
    else this.leadingSince ??= this.now;
    if (this.scanning === undefined) {
      if (steppedAt - this.scannedAt < SCAN_MS) return;
      this.scannedAt = steppedAt;
      this.scanning = this.scan();
    }
    do {
      for (let i = 0; i < STEP_ITEMS; i++) {
        if (this.scanning.next().done !== true) continue;
        this.scanning = undefined;
        return;
      }
    } while (this.clock.now() - steppedAt < STEP_MS);
  }

  /** Yields after each item. */
  private *scan(): Generator<void> {
    const due: T[] = [];
    let count = 0;
    for (const item of this.items.all()) {
      if (this.isDue(item)) due.push(item);
      count++;
      yield;
    }
    if (this.readings.size > count) {
      for (const id of this.readings.keys()) {
        if (!this.items.has(id)) this.readings.delete(id);
        yield;
      }
    }
    const settled = this.leadingSince !== undefined && this.now - this.leadingSince >= GRACE_MS;
    if (settled && !this.expiring) this.propose(due, 0);
  }

  /** Whether the time to live has passed since the last renewal, which is measured from the first check after it. */
  private isDue(item: T): boolean {
    const now = this.steppedAt - this.pausedMs;
    const reading = this.readings.get(item.id);
    if (reading === undefined) this.readings.set(item.id, { item, at: now });
    else if (reading.item !== item) {
      reading.item = item;
      reading.at = now;
    } else return now - reading.at > this.items.ttlMs(item);
    return false;
  }

  /** Expires the items from `start` on, with one command at a time. */
  private propose(due: readonly T[], start: number): void {
    const end = start + BATCH;
    this.expiring = start < due.length;
    if (!this.expiring) return;
    this.group.submit(this.items.expireCommand(due.slice(start, end)), () =>
      this.propose(due, end),
    );
  }
}
