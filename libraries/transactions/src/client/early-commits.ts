/**
 * Finds out whether a failed attempt has left a part of its run committed. In MariaDB and MySQL that can happen through
 * a statement such as `TRUNCATE`, or through a write to a table that does not use InnoDB.
 *
 * A branch usually notices both on its own connection (see mariadb-branch.ts). After a deadlock, a timeout or a lost
 * connection it cannot, so we ask the server on another connection. If the server does not answer, or if the process
 * dies, every instance's {@link EarlyCommitLog} still reports a statement that has committed.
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
  /** The branches whose servers have not answered yet, each with the error with which its attempt has failed. */
  private readonly doubts = new Map<DatabaseBranch, unknown>();
  private found: QuorateError | undefined;

  /** Whether an early commit has not been ruled out. */
  get needsCheck(): boolean {
    return this.doubts.size > 0 || this.found !== undefined;
  }

  /**
   * Examines a failed attempt after its rollback. If a server does not answer soon, {@link needsCheck} stays true.
   * @throws QuorateError if this or an earlier attempt has committed early
   */
  async check(tx: Transaction | undefined, cause: unknown, deadlineMs: number): Promise<void> {
    const before = this.doubts.size;
    for (const { branch } of tx?.enlistments ?? []) {
      if (branch?.mayHaveCommitted) throw earlyCommit(branch.participant, cause);
      if (branch?.hasKeptWrites) throw keptWrites(branch.participant, cause);
      if (branch?.askEarlyCommit ?? branch?.askKeptWrites) this.doubts.set(branch, cause);
    }
    if (this.doubts.size > before)
      await within(Math.min(performance.now() + ASK_MS, deadlineMs + LATE_MS), this.ask()).catch(() => {});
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
    const asking = Array.from(this.doubts, async ([branch, cause]) => {
      if (await branch.askEarlyCommit?.()) this.found ??= earlyCommit(branch.participant, cause);
      else if (await branch.askKeptWrites?.()) this.found ??= keptWrites(branch.participant, cause);
      this.doubts.delete(branch);
    });
    // Wait for all servers, because one may report a commit after another has failed.
    await Promise.allSettled(asking);
    await Promise.all(asking);
  }
}

/** Logs the early commits that the databases have recorded, once in each process, until they are acknowledged. */
export class EarlyCommitLog {
  private readonly participants: Connections;
  private readonly logger: Log;
  /** For each database, the early commits that it has listed most recently. They have already been logged. */
  private readonly logged = new Map<string, readonly TxId[]>();
  /** When each database is queried next, by `performance.now`. The time is infinite while a query is running. */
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
