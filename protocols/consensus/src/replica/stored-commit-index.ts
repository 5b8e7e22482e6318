/**
 * Keeps a recent commit index on a replica's disk (replica-S26).
 *
 * Consensus does not need one, since a restarted member learns the commit index from the next leader. But the last
 * survivor of a cluster never has a leader again, and without a stored index its backup would end at its last
 * checkpoint. The stored index also lets a restarted member replay its log while the election is still running.
 *
 * The stored index is a lower bound, and nothing waits for it. It is written together with other records where
 * possible, so that it costs no sync of its own while clients are writing.
 */

import type { Context, VocabularyOf } from "@quorate/kernel";

import type { Index } from "../log/entry.ts";
import type { CommittedRecord } from "./messages.ts";

type Ctx = Pick<Context<VocabularyOf<{ Record: CommittedRecord; Timer: "storeCommit" }>>, "persist" | "setTimer">;

export class StoredCommitIndex {
  /** The commit index that was last written to disk, or recovered from it. */
  index: Index = 0;
  /**
   * Whether the next `onIdle` should write the commit index. The replica sets this when the log persists a record, so
   * that both share one fsync.
   */
  isDue = false;
  /** The value of `index` when the timer was set; undefined while it is not armed. */
  private armedAt: Index | undefined;

  /**
   * Persists the commit index if that is due. Call this after the log's `onIdle`, because the index must be written
   * after the entries that it covers.
   * @param quietMs - Normally the index is written together with the log's next record. If none comes within this time,
   *   it is written separately.
   */
  onIdle(ctx: Ctx, committed: Index, quietMs: number): void {
    const { isDue } = this;
    this.isDue = false;
    if (committed <= this.index) return;
    if (isDue) {
      this.index = committed;
      ctx.persist({ type: "committed", index: committed });
    } else if (this.armedAt === undefined) {
      this.armedAt = this.index;
      ctx.setTimer("storeCommit", quietMs);
    }
  }

  /**
   * Called when no log record has been written for a while. Makes the next `onIdle` write the commit index on its own,
   * unless the index was written after the timer was set.
   */
  onTimer(): void {
    this.isDue ||= this.armedAt === this.index;
    this.armedAt = undefined;
  }
}
