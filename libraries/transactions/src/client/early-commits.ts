/**
 * Finds out whether a failed attempt has committed a part of its run, through a statement such as `TRUNCATE`. Most
 * branches refuse those statements. One that cannot usually notices them on its own connection. After a deadlock, a
 * timeout or a lost connection, it has to ask the server through another (see mariadb-branch.ts). If the server does
 * not answer, or the process dies, the {@link EarlyCommitLog} of every instance reports it.
 */

import { type QuorateError, waitFor } from "@quorate/calls";
import type { TxId } from "@quorate/commit";
import type { Log } from "@quorate/net/log";

import type { DatabaseBranch } from "../participants/database-branch.ts";
import type { Connections } from "../participants/directory.ts";
import { within } from "../time.ts";
import { earlyCommit, keptWrites } from "./aborted.ts";
import type { Transaction } from "./transaction.ts";

/** How long a failed attempt waits for the server's answer. */
const ASK_MS = 1000;
/** How long after its deadline a run may still wait for that answer. */
const LATE_MS = 5000;
/** How often an instance looks for early commits. */
const LOOK_MS = 5000;

/** What one run knows about the early commits of its attempts. */
export class EarlyCommits {
  /** The branch whose server has not answered yet, and the error with which its attempt has failed. */
  private doubt: { readonly branch: DatabaseBranch; readonly cause: unknown } | undefined;
  private found: QuorateError | undefined;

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
      if (branch?.hasKeptWrites) throw keptWrites(branch.participant, cause);
      if (branch?.askEarlyCommit === undefined) continue;
      this.doubt = { branch, cause };
      await within(Math.min(performance.now() + ASK_MS, deadlineMs + LATE_MS), this.ask()).catch(() => {});
    }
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

  private async ask(): Promise<void> {
    const { doubt } = this;
    if (await doubt?.branch.askEarlyCommit?.()) this.found ??= earlyCommit(doubt!.branch.participant, doubt!.cause);
    // A late answer must not clear the doubt about a later attempt.
    if (this.doubt === doubt) this.doubt = undefined;
  }
}

/** Logs the early commits that the databases have recorded, once in each process, until they are acknowledged. */
export class EarlyCommitLog {
  private readonly participants: Connections;
  private readonly logger: Log;
  /** What each database has listed last time. */
  private readonly logged = new Map<string, readonly TxId[]>();
  /** When each database is asked next, by `performance.now`. It is infinite while a question is under way. */
  private readonly dueMs: Map<string, number>;

  /** @param names - The participants that are a MariaDB or MySQL. */
  constructor(participants: Connections, names: readonly string[], logger: Log) {
    this.participants = participants;
    this.logger = logger;
    this.dueMs = new Map(names.map((name) => [name, 0]));
  }

  /** Asks the databases that are due. Errors are dropped, because recovery logs a database that does not answer. */
  tick(): void {
    for (const [name, dueMs] of this.dueMs) {
      if (performance.now() < dueMs) continue;
      this.dueMs.set(name, Infinity);
      void Promise.allSettled([this.look(name)]).then(() => this.dueMs.set(name, performance.now() + LOOK_MS));
    }
  }

  private async look(name: string): Promise<void> {
    const database = await this.participants.get(name);
    if (database?.type !== "mariadb") return;
    const [found, known] = [await database.earlyCommits(), this.logged.get(name) ?? []];
    this.logged.set(name, found);
    for (const tx of found.filter((each) => !known.includes(each))) {
      const err = earlyCommit(name, undefined);
      this.logger.error({ tx, err }, `${err.summary}. Then run quorate tx resolve ${tx} --acknowledge`);
    }
  }
}
