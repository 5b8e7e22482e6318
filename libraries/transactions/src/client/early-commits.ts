/**
 * Finds out whether a failed attempt has committed a part of its run, through a statement such as `TRUNCATE`. Most
 * branches refuse those statements. One that cannot usually notices them on its own connection. After a deadlock, a
 * timeout or a lost connection, it has to ask the server through another (see mariadb-branch.ts).
 */

import { setTimeout as sleep } from "node:timers/promises";

import { type QuorateError, waitFor } from "@quorate/calls";
import type { Log } from "@quorate/net/log";

import type { DatabaseBranch } from "../participants/database-branch.ts";
import { within } from "../time.ts";
import { earlyCommit } from "./aborted.ts";
import type { Transaction } from "./transaction.ts";

/** How long a failed attempt waits for the server's answer, and the pause before we ask again in the background. */
const ASK_MS = 1000;
/** How long after its deadline a run may still wait for that answer. */
const LATE_MS = 5000;

/** What one run knows about the early commits of its attempts. */
export class EarlyCommits {
  /** The branch whose server has not answered yet, and the error with which its attempt has failed. */
  private doubt: { readonly branch: DatabaseBranch; readonly cause: unknown } | undefined;
  private found: QuorateError | undefined;
  /** Whether the run has rejected with {@link found}. */
  private isReported = false;

  /** Whether an early commit has not been ruled out. */
  get needsCheck(): boolean {
    return this.doubt !== undefined || this.found !== undefined;
  }

  /**
   * Examines a failed attempt after its rollback. If the server does not answer soon, the doubt remains.
   * @throws QuorateError if this or an earlier attempt has committed early
   */
  async check(tx: Transaction | undefined, cause: unknown, deadlineMs: number): Promise<void> {
    for (const { branch } of tx?.enlistments ?? []) {
      if (branch?.mayHaveCommitted) throw earlyCommit(branch.participant, cause);
      if (branch?.askEarlyCommit === undefined) continue;
      this.doubt = { branch, cause };
      await within(Math.min(performance.now() + ASK_MS, deadlineMs + LATE_MS), this.ask()).catch(() => {});
    }
    this.isReported = this.found !== undefined;
    if (this.found !== undefined) throw this.found;
  }

  /**
   * Asks the server again, before another attempt.
   * @throws QuorateError if an attempt has committed early, or if the server does not answer
   */
  async ruleOut(deadlineMs: number, signal: AbortSignal): Promise<void> {
    await within(deadlineMs, waitFor(this.ask(), { signal }, "no answer"));
    if (this.found !== undefined) throw this.found;
  }

  /** Keeps asking after the run has ended in doubt, until the client closes. An early commit is then logged. */
  follow(client: { readonly isClosed: boolean }, logger: Log): void {
    if (!this.needsCheck || this.isReported) return;
    const keepAsking = async (): Promise<void> => {
      while (this.doubt !== undefined && !client.isClosed)
        await this.ask().catch(() => sleep(ASK_MS, undefined, { ref: false }));
      if (this.found !== undefined) logger.error({ err: this.found }, this.found.message);
    };
    // Only the logger can throw here, and there is nobody else to tell.
    keepAsking().catch(() => {});
  }

  private async ask(): Promise<void> {
    const { doubt } = this;
    if (await doubt?.branch.askEarlyCommit?.()) this.found ??= earlyCommit(doubt!.branch.participant, doubt!.cause);
    // A late answer must not clear the doubt about a later attempt.
    if (this.doubt === doubt) this.doubt = undefined;
  }
}
