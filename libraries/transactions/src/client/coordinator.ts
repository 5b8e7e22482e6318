/**
 * What all runs of one `Transactions` object share: the participants, the idempotency keys, and this process's part in
 * recovery. The coordinator keeps no decisions, because one of the databases stores each of them.
 *
 * A run's databases nest in the order of `participants`. The last is the innermost, so it commits first, and its commit
 * is the decision. That is known before the first branch begins, which matters because a branch's name includes the
 * deciding database, and MariaDB needs that name before the first query.
 */

import type { Outcome, TxId } from "@quorate/commit";
import {
  branchId,
  DatabaseRecovery,
  type ParticipantHealth,
  parseTxId,
  RECOVERY_DEFAULTS,
  resolveOutcome,
} from "@quorate/commit/ledger";
import { pause, QuorateError, waitFor } from "@quorate/calls";
import type { Log } from "@quorate/net/log";

import { type Connections, Directory } from "../participants/directory.ts";
import type { Candidate } from "../participants/open.ts";
import type { Branch } from "../participants/participant.ts";
import { isTemporary } from "../participants/temporary.ts";
import { logRecovery } from "../recovery-log.ts";
import { backgroundTimers, ExpiringTimers, perform } from "../tasks.ts";
import { within } from "../time.ts";
import { LostCommit } from "./aborted.ts";
import { CatchUp } from "./catch-up.ts";
import { DeadlockDetector } from "./deadlocks.ts";
import { EarlyCommitLog } from "./early-commits.ts";
import { KeyTables } from "./key-tables.ts";
import type { RunCounts, TransactionStats } from "./stats.ts";
import type { Stop } from "./stop.ts";
import { type Naming, newTxId, type Transaction } from "./transaction.ts";

/** Maximum number of connections to each participant for recovery. */
const RECOVERY_CONNECTIONS = 2;
/** How long `close` waits for recovery to poll each database once. */
const FIRST_POLL_MS = 1000;
const POLLED_MS = 10;
/** The settings that all attempts of a run share. */
export interface Plan {
  /** The idempotency key; "" without one. */
  readonly key: string;
  /** The deadline for all attempts at the transaction together, by `performance.now`. */
  readonly deadlineMs: number;
  readonly stop: Stop;
}

export class Coordinator {
  readonly participants: Connections;
  readonly deadlocks: DeadlockDetector;
  readonly catchUp: CatchUp;
  isClosed = false;
  private readonly directory: Directory;
  /**
   * Recovery has its own connections. In a shared pool, all connections could be taken by transactions that wait for
   * the locks of the very branches that recovery has to end.
   */
  private readonly forRecovery: Connections;
  private readonly recovery: DatabaseRecovery;
  private readonly keys: KeyTables;
  private readonly ticker: NodeJS.Timeout;
  private recovered = 0;

  constructor(own: readonly Candidate[], connections: number, logger: Log) {
    const directory = new Directory(own, logger);
    this.directory = directory;
    this.participants = directory.connect(connections, true);
    this.forRecovery = directory.connect(RECOVERY_CONNECTIONS, false);
    this.catchUp = new CatchUp(directory, this.participants);
    this.keys = new KeyTables(directory, this.participants);
    const readerOf = async (name: string) => {
      const database = await this.participants.get(name);
      return database?.type === "http" ? undefined : database?.waits;
    };
    const names = directory.databases.map(({ name }) => name);
    this.deadlocks = new DeadlockDetector({ names, readerOf, ledgerOf: (db) => directory.known(db)?.ledger }, logger);
    this.recovery = new DatabaseRecovery({
      ...RECOVERY_DEFAULTS,
      timers: backgroundTimers,
      participants: this.forRecovery,
      isTemporary,
      isUsed: (name) => directory.known(name) !== undefined,
      onEvent: (event) => {
        if (event.type === "settled") this.recovered++;
        // Closing the connections makes the running polls fail, which is not worth logging.
        if (this.isClosed) return;
        // Log later, so that an exception in the application's logger does not count as a failure of the poll.
        queueMicrotask(() => logRecovery(logger, event));
      },
      onFailure: (error, name) => directory.forgetAfter(error, name),
    });
    this.recovery.tick();
    const mariaDbs = directory.databases.filter(({ type }) => type === "mariadb").map(({ name }) => name);
    const earlyCommits = new EarlyCommitLog(this.forRecovery, mariaDbs, logger);
    this.ticker = setInterval(() => {
      this.recovery.tick();
      earlyCommits.tick();
    }, RECOVERY_DEFAULTS.intervalMs / 4).unref();
  }

  /** What recovery in this process has done and seen. */
  recoveryStats(): Omit<TransactionStats, keyof RunCounts> {
    const all = this.participants.names.map((name) => [name, this.healthOf(name)] as const);
    return {
      recovered: this.recovered,
      oldestInDoubtMs: Math.max(0, ...all.map(([, health]) => health.oldestInDoubtMs)),
      participants: Object.fromEntries(all),
    };
  }

  /** Adds the branches that recovery passes over to its view of a participant. */
  private healthOf(name: string): ParticipantHealth {
    const [health, stranded] = [this.recovery.healthOf(name), this.directory.stranded.at(name)];
    return {
      ...health,
      inDoubt: health.inDoubt + stranded.filter(({ isHidden }) => isHidden).length,
      oldestInDoubtMs: Math.max(health.oldestInDoubtMs, ...stranded.map(({ deadlineMs }) => Date.now() - deadlineMs)),
      undecidable: health.undecidable + stranded.length,
    };
  }

  /** Returns the transaction that has committed with the plan's idempotency key, if any. */
  committedWith({ key, deadlineMs, stop: { signal } }: Plan): Promise<TxId | undefined> {
    return within(deadlineMs, waitFor(this.keys.committedWith(key), { signal }, "no answer"));
  }

  /**
   * Names a new attempt. The name contains an id of the deciding database, so that database must have been checked.
   * @param used - The databases in which the run opens a transaction, in the order of `participants`.
   * @throws ParticipantError, or TimeLimit
   */
  name(used: readonly string[], plan: Plan): Naming | Promise<Naming> {
    const { key, deadlineMs, stop } = plan;
    // A run with a key writes in all databases, so the last of all decides it. That one also decides a run that uses
    // only services.
    const decider = (key === "" ? used.at(-1) : undefined) ?? this.directory.databases.at(-1)!.name;
    const known = this.directory.known(decider);
    if (known !== undefined) return { id: newTxId(known.ledger, Date.now() + deadlineMs - performance.now()), decider };
    const checked = waitFor(this.directory.check(decider), { signal: stop.signal }, "no answer");
    return within(deadlineMs, checked).then(() => this.name(used, plan));
  }

  /**
   * Runs after the application's work, while the branches still accept queries.
   * @param readOnly - Receives the read-only branches that it takes out of the commit.
   */
  afterWork(tx: Transaction, { key }: Plan, readOnly: Branch[]): Promise<void> | undefined {
    if (key !== "")
      return this.keys.insert(tx, key, branchId(tx.id, tx.decider), readOnly).then(() => this.checkDecider(tx));
    this.checkDecider(tx);
    return undefined;
  }

  private checkDecider(tx: Transaction): void {
    const { id, decider } = tx;
    // The transaction's name contains an id of the deciding database. It no longer matches if that database was
    // replaced during the attempt.
    if (!id.startsWith(`q.${this.directory.known(decider)?.ledger}.`)) {
      throw new LostCommit(decider);
    }
  }

  /** Returns whether an error means that a database was replaced. It is then checked again before its next use. */
  forgetAfter(error: unknown, participant: string | undefined): boolean {
    return participant !== undefined && this.directory.forgetAfter(error, participant);
  }

  /**
   * Returns a transaction's outcome, and keeps asking until `signal` aborts. An undecided transaction is aborted first.
   */
  async outcome(tx: TxId, signal: AbortSignal): Promise<Outcome | "forgotten"> {
    const { ledger, decider = "" } = parseTxId(tx)!;
    // Check that our participant of this name is the database that decided the transaction, and refuse only if it
    // definitely is not. If it does not answer yet, go on, because the code below keeps asking.
    const found = await this.participants.get(decider, ledger).catch(() => "no answer");
    if (found === undefined) {
      throw new QuorateError(
        "refused",
        `none of these databases has decided ${tx}: use a client with the same participants as its run`,
      );
    }
    signal.throwIfAborted();
    const timers = new ExpiringTimers();
    signal.addEventListener("abort", () => timers.expire());
    const get = async (name: string) => {
      signal.throwIfAborted();
      const database = await this.participants.get(name, ledger);
      // The query aborts an undecided transaction, so it must not begin after the caller has given up.
      signal.throwIfAborted();
      return database;
    };
    return perform(resolveOutcome({ participants: { get }, timers }, tx, Number.MAX_SAFE_INTEGER));
  }

  /** @param deadlineMs - The latest end of the wait for recovery, by `performance.now`. */
  async close(deadlineMs: number): Promise<void> {
    clearInterval(this.ticker);
    // Wait briefly for recovery's first polls, so that even a short-lived program recovers in-doubt branches.
    const endMs = Math.min(deadlineMs, performance.now() + FIRST_POLL_MS);
    while (!this.recovery.hasPolled && performance.now() < endMs) await pause(POLLED_MS);
    this.isClosed = true;
    await Promise.all([this.participants.close(), this.forRecovery.close(), this.directory.close()]);
  }
}
