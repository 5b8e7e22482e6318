/**
 * Limits the state of a service, and its part in memory. Without a limit, a client that only adds data exhausts both.
 *
 * Pending writes count, since concurrent writes would all see the same state. The gateway reserves their bytes when it
 * accepts them, which may be long before it submits their commands. Pending writes of other nodes do not count.
 *
 * Nothing has to be reset: calls that add data are accepted again as soon as there is room. Calls that remove data
 * are always accepted.
 */

import type { Values } from "@quorate/consensus";

import { heapBudget } from "./heap-budget.ts";
import type { StateSize } from "./service-host.ts";

/** These are read for each write, so they must only read counters. */
interface LimitedState {
  /** Estimated memory, without `values`. */
  readonly memoryBytes: number;
  /** Bytes in `values`. They count as memory while those have no file. */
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

  /** @param own - The quotas of this member, which hold until the log of the group has some. */
  constructor(state: LimitedState, group: Limits, own: Limits) {
    this.state = state;
    this.group = group;
    this.own = own;
  }

  /** Maximum size of the state in bytes. */
  get bytes(): number {
    return this.group.quotaBytes ?? this.own.quotaBytes ?? Infinity;
  }

  /** Whether the state and the pending writes together exceed a limit. The last accepted write may cross it. */
  get exceeded(): boolean {
    const room = Math.min(this.bytes - this.usedBytes, this.maxMemoryBytes - this.memoryBytes);
    return this.reserved > room || heapBudget.isExceeded;
  }

  /** For the status of the node. */
  size(): StateSize {
    const { usedBytes: bytes, bytes: maxBytes, memoryBytes, maxMemoryBytes } = this;
    const fileBytes = this.state.values?.sizes().diskBytes;
    return { bytes, maxBytes, memoryBytes, maxMemoryBytes, fileBytes };
  }

  /** Bytes of the accepted writes without an outcome. */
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
