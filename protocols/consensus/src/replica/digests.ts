/**
 * The latest digests (checksums) of a replica's state, each with the log index at which it was taken.
 *
 * Only digests with the same index can be compared, so all replicas pick the same indices without any coordination.
 * They take one at the first entry in each second of log time, and one every `PERIOD_ENTRIES` entries in case log time
 * stands still.
 */

import type { Index } from "../log/entry.ts";
import type { PendingDigest } from "./external-state.ts";
import type { StateMachine } from "./state-machine.ts";

export interface Digest {
  readonly index: Index;
  /** The state's checksum, as a 32-bit number. */
  readonly value: number;
}

type Digested = Pick<StateMachine<unknown>, "digest" | "external">;

const PERIOD_MS = 1000;
const PERIOD_ENTRIES = 8192;
/**
 * Number of recent digests to keep. If a replica lags behind the oldest of them, its state is compared only after it
 * has caught up.
 */
const KEPT = 12;

export class Digests {
  /** The kept digests, newest first. */
  latest: Digest[] = [];
  /** The digests that an external state is still computing, oldest first. */
  private pending: { readonly index: Index; readonly digest: PendingDigest }[] = [];

  /**
   * Called after the entry at `index` was applied. Takes a digest if one is due. `beforeMs` and `afterMs` are the log's
   * latest timestamp before and after that entry.
   */
  applied(index: Index, beforeMs: number, afterMs: number, machine: Digested): void {
    const isNewPeriod = Math.floor(afterMs / PERIOD_MS) > Math.floor(beforeMs / PERIOD_MS);
    if (isNewPeriod || index % PERIOD_ENTRIES === 0) this.take(index, machine);
  }

  /** Takes the digest of the present state, which replaces an earlier one with the same index. */
  take(index: Index, machine: Digested): void {
    if (machine.external === undefined) return this.add(index, machine.digest());
    this.settle();
    // Before the first entry, a new member's machine need not have the state with which the cluster was founded.
    const digest = index > 0 ? machine.external.beginDigest() : undefined;
    if (digest !== undefined) this.pending = [...this.pending.slice(1 - KEPT), { index, digest }];
  }

  /** Takes over the digests that an external state has finished. */
  settle(): void {
    for (const { index, digest } of this.pending) if (digest.value !== undefined) this.add(index, digest.value);
    // They finish in order, so an unfinished one before a finished one never will.
    this.pending = this.pending.slice(this.pending.findLastIndex(({ digest }) => digest.value !== undefined) + 1);
  }

  /** Forgets all digests, because a snapshot has replaced the state. */
  clear(): void {
    this.latest = [];
    this.pending = [];
  }

  private add(index: Index, digest: number): void {
    const taken = Object.freeze({ index, value: (digest ^ (digest / 2 ** 32)) >>> 0 });
    this.latest = [taken, ...this.latest.filter((each) => each.index < index)].slice(0, KEPT);
  }
}
