/**
 * Expires replicated items with a time to live: etcd leases and ZooKeeper sessions.
 *
 * Renewals are commands in the log. Each member uses its own monotonic clock to measure the time since it applied an
 * item's last renewal. The leader proposes to expire the items that are due. A new leader has been measuring too, so a
 * change of leader neither shortens nor restarts an item's life. Time without a leader does not count, because nothing
 * can be renewed then.
 *
 * A renewal may be committed just ahead of the command that expires its item. So that command must name the last
 * renewal that the leader had applied, and must do nothing if there has been a later one. An acknowledged renewal
 * therefore always takes effect, whatever the leaders' clocks do.
 */

import type { Clock } from "./clock.ts";

/**
 * The state machine's expiring items. A renewal must replace an item with a new object, because renewals are detected
 * by object identity.
 */
export interface ExpiringSet<T extends { readonly id: string | number | bigint }> {
  /** All items. They are read over several turns of the event loop, in which the set may change. */
  all(): Iterable<T>;
  has(id: T["id"]): boolean;
  /** Time to live after a renewal, in milliseconds. */
  ttlMs(item: T): number;
  /** Returns a command that expires `items`, except for those that are renewed before it is applied. */
  expireCommand(items: readonly T[]): Uint8Array;
}

/** The part of a `Group` that is used here. */
export interface ExpiringGroup {
  readonly isLeader: boolean;
  status(): { readonly leader: string | undefined };
  submit(command: Uint8Array, onResponse: () => void): void;
}

interface Renewal<T> {
  item: T;
  /**
   * When the periodic expiry scan first saw this item's latest renewal. The time is in milliseconds, and excludes
   * periods without a leader.
   */
  at: number;
}

/** How often all items are scanned for expiry. */
const SCAN_MS = 500;
/** A scan of many items is split into short steps, so that it does not delay the heartbeats between nodes. */
const STEP_EVERY_MS = 50;
const STEP_MS = 5;
/** How many items are scanned between two readings of the clock. */
const STEP_ITEMS = 1024;
/** Maximum number of items in one command. */
const BATCH = 500;
/** A new leader expires nothing for this time, so that clients can reconnect to it. */
const GRACE_MS = 2000;

export class Expiry<T extends { readonly id: string | number | bigint }> {
  private readonly items: ExpiringSet<T>;
  private readonly group: ExpiringGroup;
  private readonly clock: Clock;
  private readonly renewals = new Map<T["id"], Renewal<T>>();
  private readonly stopScanning: () => void;
  /** Total time during which the group had no leader. It does not count towards expiry. */
  private pausedMs = 0;
  private steppedAt: number;
  private scannedAt: number;
  /** The scan that is in progress, if any. */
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

  /** Returns the milliseconds until `item` expires, or 0 if it is overdue. */
  remainingMs(item: T): number {
    const renewal = this.renewals.get(item.id);
    const ttlMs = this.items.ttlMs(item);
    if (renewal === undefined || renewal.item !== item) return ttlMs;
    return Math.max(0, ttlMs - (this.now - renewal.at));
  }

  close(): void {
    this.stopScanning();
  }

  /** A clock in milliseconds that stands still while the group has no leader. */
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

  /**
   * Scans all items, and proposes to expire those that are due. It yields after each item, so that the caller can pause
   * it.
   */
  private *scan(): Generator<void> {
    const due: T[] = [];
    let count = 0;
    for (const item of this.items.all()) {
      if (this.isDue(item)) due.push(item);
      count++;
      yield;
    }
    if (this.renewals.size > count) {
      for (const id of this.renewals.keys()) {
        if (!this.items.has(id)) this.renewals.delete(id);
        yield;
      }
    }
    const isGraceOver = this.leadingSince !== undefined && this.now - this.leadingSince >= GRACE_MS;
    if (isGraceOver && !this.expiring) this.propose(due, 0);
  }

  /**
   * Whether the item's time to live has passed. The time is counted from the first scan that saw its latest renewal.
   */
  private isDue(item: T): boolean {
    const now = this.steppedAt - this.pausedMs;
    const renewal = this.renewals.get(item.id);
    if (renewal === undefined) this.renewals.set(item.id, { item, at: now });
    else if (renewal.item !== item) {
      renewal.item = item;
      renewal.at = now;
    } else return now - renewal.at > this.items.ttlMs(item);
    return false;
  }

  /** Expires the items from `start` on, with one command at a time. */
  private propose(due: readonly T[], start: number): void {
    const end = start + BATCH;
    this.expiring = start < due.length;
    if (!this.expiring) return;
    this.group.submit(this.items.expireCommand(due.slice(start, end)), () => this.propose(due, end));
  }
}
