/**
 * Notices when a log drops entries that it has recovered from its disk (virtual-log-G10).
 *
 * After a restart a node does not know whether its last entries were committed. Usually they were not if a leader
 * replaces them. But if that leader was elected with the vote of a rolled-back disk, they may be acknowledged writes of
 * which this node has the last copy. So the log reports them, and the host keeps them for the operator.
 */

import { type Entry, type Index, sameEntry, type SnapshotMeta } from "../log/entry.ts";

/** Entries recovered from disk that the cluster has replaced, or may have replaced. */
export interface Dropped {
  readonly type: "dropped";
  /** The index of the first of `entries`. */
  readonly index: Index;
  readonly entries: readonly Entry[];
  /** False if a snapshot has replaced the entries, because that snapshot may well contain their effects. */
  readonly isCertain: boolean;
}

export class RecoveredTail {
  /** The index of the first of {@link entries}. */
  private first: Index;
  /** The recovered entries, until all of them are confirmed or one is dropped. */
  private entries: readonly Entry[];
  /** How many of the recovered entries have been confirmed as committed. */
  private confirmed = 0;

  constructor(first: Index, entries: readonly Entry[]) {
    this.first = first;
    this.entries = entries;
  }

  /** Compares newly committed entries, the first of which has `index`, with the recovered ones. */
  onCommitted(index: Index, committed: readonly Entry[]): Dropped | undefined {
    if (this.entries.length === 0) return undefined;
    for (; this.confirmed < this.entries.length; this.confirmed++) {
      const own = this.entries[this.confirmed]!;
      const entry = committed[this.first + this.confirmed - index];
      if (entry === undefined) return undefined;
      // Ignore the term, because a new leader may propose the same command again in its own term.
      if (own.kind !== "noop" && !sameEntry(own, { ...entry, term: own.term })) break;
    }
    return this.dropRest(true);
  }

  /**
   * Called when a snapshot replaces the log. Returns the recovered entries that the cluster may have dropped.
   *
   * The snapshot does not list its entries, so only terms can be compared. Take the last recovered entry within the
   * snapshot's range. If it has the snapshot's term, the same leader wrote both, so the snapshot contains the recovered
   * entries up to that one.
   */
  onInstalled({ index, term }: SnapshotMeta): Dropped | undefined {
    const covered = Math.min(index - this.first + 1, this.entries.length);
    if (covered <= this.confirmed) return undefined;
    if (this.entries[covered - 1]!.term !== term) return this.dropRest(false);
    this.confirmed = covered;
    return this.onCommitted(index + 1, []);
  }

  private dropRest(isCertain: boolean): Dropped | undefined {
    const index = this.first + this.confirmed;
    const entries = this.entries.slice(this.confirmed);
    [this.first, this.entries, this.confirmed] = [0, [], 0];
    if (entries.every(({ kind }) => kind === "noop")) return undefined;
    return { type: "dropped", index, entries, isCertain };
  }
}
