/**
 * Limits the total size of a service's state, and the part of it that is in memory. Without limits, a client that only
 * adds data would exhaust both disk and memory.
 *
 * Pending writes count too, because concurrent writes would otherwise all be checked against the same state. The
 * gateway reserves a write's bytes when it accepts the write, which may be long before it submits the command. Pending
 * writes on other nodes do not count.
 *
 * There is no alarm to reset: writes that add data are accepted again as soon as there is room. Writes that remove data
 * are always accepted.
 */

import type { Values } from "@quorate/consensus";

import { heapBudget } from "./heap-budget.ts";
import type { StateSize } from "./service-host.ts";

/** The sizes of a state. They are read for every write, so their getters must only read counters. */
interface LimitedState {
  /** The state's estimated memory use, excluding `values`. */
  readonly memoryBytes: number;
  /**
   * Total size of the large values in `values`. They count towards the memory quota unless they are stored in a file.
   */
  readonly storedBytes?: number;
  readonly values?: Values;
}

interface Limits {
  readonly quotaBytes?: number | undefined;
  readonly memoryQuotaBytes?: number | undefined;
}

export class Quota {
  private readonly state: LimitedState;
  private readonly group: Limits;
  private readonly own: Limits;
  private reserved = 0;

  /** @param own - This member's configured quotas. They apply until the group has agreed on quotas through its log. */
  constructor(state: LimitedState, group: Limits, own: Limits) {
    this.state = state;
    this.group = group;
    this.own = own;
  }

  /** Maximum size of the state in bytes. */
  get bytes(): number {
    return this.group.quotaBytes ?? this.own.quotaBytes ?? Infinity;
  }

  /**
   * Whether the state and the pending writes together exceed a limit. One write can push the total over the limit, and
   * only later ones are rejected.
   */
  get exceeded(): boolean {
    return this.isExceededBy(0);
  }

  /** Whether the total exceeds a limit by more than `marginBytes`. A heap that is nearly full allows no margin. */
  isExceededBy(marginBytes: number): boolean {
    const room = Math.min(this.bytes - this.usedBytes, this.maxMemoryBytes - this.memoryBytes);
    return this.reserved > room + marginBytes || heapBudget.isExceeded;
  }

  /** Returns the state's sizes and limits for the node's status report. */
  size(): StateSize {
    const { usedBytes: bytes, bytes: maxBytes, memoryBytes, maxMemoryBytes } = this;
    const fileBytes = this.state.values?.sizes().diskBytes;
    return { bytes, maxBytes, memoryBytes, maxMemoryBytes, fileBytes };
  }

  /** Total bytes of the writes that were accepted and have no outcome yet. */
  get pendingBytes(): number {
    return this.reserved;
  }

  /** Counts a write that was accepted. */
  reserve(bytes: number): void {
    this.reserved += bytes;
  }

  /** Must be called once for each reservation, when its write has an outcome of any kind. */
  release(bytes: number): void {
    this.reserved -= bytes;
  }

  private get usedBytes(): number {
    return this.state.memoryBytes + (this.state.storedBytes ?? 0);
  }

  private get memoryBytes(): number {
    return this.state.values?.file === undefined ? this.usedBytes : this.state.memoryBytes;
  }

  private get maxMemoryBytes(): number {
    const { group, own, bytes } = this;
    return Math.min(bytes, group.memoryQuotaBytes ?? own.memoryQuotaBytes ?? Infinity);
  }
}
