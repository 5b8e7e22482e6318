/**
 * Decides whether the store accepts more data. It does not when a quota is exceeded, or while a client has raised the
 * NOSPACE alarm.
 *
 * With the default retention, `EarlyCompaction` discards history when a quota comes near. A burst of writes can be
 * faster than that, so such history does not count when we decide whether a write fits.
 */

import type { Group } from "@quorate/host";
import { heapBudget, type StateSize } from "@quorate/service";

import type { EtcdSettings } from "../settings.ts";
import { ALARM } from "../state/alarms.ts";
import { type EtcdStore } from "../state/store.ts";
import { type Calls } from "./calls.ts";

/**
 * Maximum number of leases. A `Map` has 2^24 slots, of which deleted entries can take up half. We stay below the other
 * half to leave room for commands in flight.
 */
const MAX_LEASES = 2 ** 23 - 2 ** 19;

/** History is discarded early once the store has filled this share of a quota. The alerts begin at 80 %. */
const NEAR_FULL = 3 / 4;
/**
 * History below this share of a quota is never discarded early. Otherwise a store with much live data would compact
 * after every write, and no watch could resume.
 */
const MIN_HISTORY = 1 / 16;
/**
 * History may take the store beyond a quota by a quarter of that quota, or by this many bytes if that is more. A
 * replica queues as much before it rejects commands. The limit protects the machine while a backup or a slow reader
 * keeps compacted history from being removed.
 */
const OVERRUN_BYTES = 64 << 20;

interface OwnLimits extends Pick<EtcdSettings, "quotaBytes" | "quotaMemoryBytes"> {
  /** Whether history is discarded early when a quota comes near. */
  readonly compactsEarly: boolean;
}

export class Capacity {
  private readonly group: Group<unknown>;
  /** This node's configured quotas, which apply until the replicated log sets quotas for the cluster. */
  private readonly own: OwnLimits;
  private readonly store: EtcdStore;
  private readonly calls: Pick<Calls, "pendingBytes">;

  constructor(group: Group<unknown>, own: OwnLimits, store: EtcdStore, calls: Pick<Calls, "pendingBytes">) {
    this.group = group;
    this.own = own;
    this.store = store;
    this.calls = calls;
  }

  /** The quota for the whole state, in bytes. */
  get bytes(): number {
    return this.group.quotaBytes ?? this.own.quotaBytes;
  }

  /** The quota for the part of the state that is in memory, in bytes. */
  get memoryBytes(): number {
    return Math.min(this.bytes, this.group.memoryQuotaBytes ?? this.own.quotaMemoryBytes);
  }

  get size(): StateSize {
    const { total: bytes, memory: memoryBytes } = this.store.sizes();
    const fileBytes = this.store.values.sizes().diskBytes;
    return { bytes, maxBytes: this.bytes, memoryBytes, maxMemoryBytes: this.memoryBytes, fileBytes };
  }

  /** Whether this member has reached a quota. */
  get isFull(): boolean {
    return this.roomBytes < 0;
  }

  /** Whether a quota is near, and there is enough history that discarding it helps. */
  get needsEarlyCompaction(): boolean {
    const { memory, total, historyMemory, historyTotal } = this.store.sizes();
    const { bytes, memoryBytes } = this;
    if (total >= NEAR_FULL * bytes && historyTotal >= MIN_HISTORY * bytes) return true;
    return historyMemory >= MIN_HISTORY * memoryBytes && (memory >= NEAR_FULL * memoryBytes || heapBudget.isExceeded);
  }

  /** Whether the store is larger than a quota, if all of its history counts. */
  get isOverrun(): boolean {
    const { memory, total } = this.store.sizes();
    return total > this.bytes || memory > this.memoryBytes;
  }

  get exceeded(): boolean {
    return this.isFull || this.store.alarms.has(ALARM.noSpace);
  }

  /**
   * Whether a command may add data. Pending commands count against the quota, since concurrent calls would otherwise
   * all see the same size.
   */
  get hasRoom(): boolean {
    const { store, calls } = this;
    return calls.pendingBytes <= this.roomBytes && !store.alarms.has(ALARM.noSpace);
  }

  /** Names of the active alarms that make this member reject writes. */
  get alarms(): readonly string[] {
    const corrupt = this.store.alarms.has(ALARM.corrupt) ? ["CORRUPT"] : [];
    return this.exceeded ? ["NOSPACE", ...corrupt] : corrupt;
  }

  /**
   * Bytes left until the nearer of the two quotas is reached. It is negative if a quota is exceeded, or if the process
   * has no room for more keys or leases.
   */
  private get roomBytes(): number {
    const { leases, memory, total, historyMemory, historyTotal } = this.store.sizes();
    if (leases > MAX_LEASES || heapBudget.isExceeded) return -1;
    return Math.min(this.roomIn(this.bytes, total, historyTotal), this.roomIn(this.memoryBytes, memory, historyMemory));
  }

  private roomIn(quota: number, used: number, history: number): number {
    const excused = this.own.compactsEarly ? Math.min(history, Math.max(quota / 4, OVERRUN_BYTES)) : 0;
    return quota - used + excused;
  }
}
