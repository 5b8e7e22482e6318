/**
 * The client of the transaction manager. It runs the work of a transaction on its own connections to the databases,
 * and drives the steps of its `Commit`. After a conflict or a lost connection it runs the work again.
 */

import { AsyncLocalStorage } from "node:async_hooks";

import { type ClientTls, closed, pause } from "@quorate/calls";
import type { Outcome, TxId } from "@quorate/commit";
import {
  Commit,
  DATABASE_LEDGERS,
  type Ending,
  isOfLedger,
  MAX_TIMEOUT_MS,
  parseTxId,
  type RecoveryEvent,
} from "@quorate/commit/ledger";

import { candidatesOf, type ParticipantAddress } from "../participants/directory.ts";
import { type Branch, CannotPrepare, ParticipantError } from "../participants/participant.ts";
import { isTemporary } from "../participants/temporary.ts";
import type { Needs } from "../pools/savepoints.ts";
import { perform, systemTimers } from "../tasks.ts";
import { within } from "../time.ts";
import { explained, TransactionAborted } from "./aborted.ts";
import type { Coordination, Plan } from "./coordination.ts";
import { BadRequest } from "./ledger-client.ts";
import { endReadOnly, removeReadOnly } from "./read-only.ts";
import { Transaction } from "./transaction.ts";
import { Contender, type Contention, Waits } from "./waits.ts";
import { WithCluster } from "./with-cluster.ts";
import { WithoutCluster } from "./without-cluster.ts";

export interface TransactionsOptions {
  /**
   * The databases and services by name, each a URL such as `postgres://app:secret@db1/shop` or `mysql://…`. With a
   * cluster, operators may leave out those that are registered there.
   */
  readonly participants?: Readonly<Record<string, string | ParticipantAddress | undefined>>;
  /** `host:port` of the HTTP ports of a cluster, which then decides and recovers. Default: the databases decide. */
  readonly endpoints?: readonly string[];
  /** Certificates, if the nodes use TLS. */
  readonly tls?: ClientTls;
  /** Connections to each database at the same time, besides two for recovery. Default 20. */
  readonly connections?: number;
  /** Receives the events of recovery in this process, for a log: a branch was ended, or a participant has failed. */
  readonly onRecovery?: (event: RecoveryEvent) => void;
}

export interface RunOptions {
  /** Timeout over all attempts, at most an hour. `run` ends at most 5 s after it. Default 10 s. */
  readonly timeoutMs?: number;
  /**
   * Idempotency key: of all runs with the same key within a day, at most one commits. Without a cluster, the first
   * database in `participants` stores the keys.
   */
  readonly key?: string;
  /**
   * The database that decides, and so needs no prepared transactions. If it is in `participants`, the run needs no
   * cluster. Excludes key spaces, and with `endpoints` also `key`. Default: the cluster, or else a suitable database.
   */
  readonly decidedBy?: string;
  /**
   * Runs with `serializable` are serializable across databases, phantoms included. They take turns in each PostgreSQL
   * database, and lock all that they read in MariaDB and MySQL. Default: each database isolates only its own branch.
   */
  readonly isolation?: "serializable";
}

export type RunResult<T> =
  | {
      readonly outcome: "committed";
      readonly tx: TxId;
      /** The result of `work`; undefined if an earlier run with the same key has committed. */
      readonly value: T | undefined;
      /** Participants that have not confirmed the commit. Recovery commits there. */
      readonly pending: readonly string[];
    }
  /** The deciding database or cluster does not answer. {@link Transactions.outcome} returns the outcome later. */
  | { readonly outcome: "unknown"; readonly tx: TxId };

/** How far an attempt has come. */
interface Progress {
  tx?: Transaction;
  commit?: Commit;
}

const TIMEOUT_MS = 10_000;
/** Timeout of the query for an idempotency key after a failed attempt. */
const KEY_MS = 1000;
const LONGEST_PAUSE_MS = 500;

export class Transactions {
  private readonly addresses: ReadonlyMap<string, ParticipantAddress>;
  private readonly withCluster: WithCluster | undefined;
  /** Also with a cluster, since it recovers the transactions that have run without one. */
  private readonly withoutCluster: WithoutCluster;
  private readonly running = new AsyncLocalStorage<Transaction | undefined>();
  /** Calls that have not ended. */
  private readonly calls = new Set<Promise<unknown>>();
  private readonly contention: Contention = { yieldedMs: -Infinity };
  private isClosed = false;

  /**
   * Starts recovery at the `participants`, which runs until {@link close}.
   *
   * @throws Error for an invalid name or address, or with neither a database nor `endpoints`
   * @example
   * const transactions = new Transactions({
   *   participants: { shop: "postgres://app:secret@db1/shop", stock: "mysql://app:secret@db2/stock" },
   * });
   */
  constructor(options: TransactionsOptions) {
    const { participants = {}, endpoints, tls, connections = 20, onRecovery = () => {} } = options;
    const own = candidatesOf(participants);
    if (
      endpoints === undefined &&
      !own.some(({ type }) => type === "postgres" || type === "mariadb")
    ) {
      throw new TypeError(
        "participants must have a database, which decides, unless there are endpoints",
      );
    }
    this.addresses = new Map(own.map((each) => [each.name, each]));
    this.withCluster = endpoints && new WithCluster(endpoints, tls, own, connections);
    this.withoutCluster = new WithoutCluster(own, connections, onRecovery);
  }

  /**
   * The transaction of the `work` that has led to this call, also if it has ended. Undefined outside {@link run}.
   * @example
   * await transactions.current?.postgres("shop").query("INSERT INTO audit VALUES ('order')");
   */
  get current(): Transaction | undefined {
    return this.running.getStore();
  }

  /**
   * Calls `work` outside the {@link current} transaction: its queries through pools commit alone, and may outlast the run.
   * @example
   * await transactions.outside(() => pool.query("INSERT INTO attempts VALUES (now())"));
   */
  outside<T>(work: () => T | PromiseLike<T>): Promise<T> {
    return this.running.run(undefined, async () => work());
  }

  /**
   * The address that `participants` has for a name.
   * @internal
   */
  addressOf(name: string): ParticipantAddress | undefined {
    return this.addresses.get(name);
  }

  /**
   * Runs `work` and commits all changes that it makes through `tx` or our pools, or none. After a conflict or a lost connection
   * `work` runs again, so it should have no other side effects.
   *
   * @throws the error of `work` or of a participant, or {@link TransactionAborted}: nothing was committed then, at no
   *   participant.
   * @example
   * const result = await transactions.run(async (tx) => {
   *   await tx.postgres("shop").query("INSERT INTO orders VALUES ($1)", ["lamp"]);
   *   await tx.mariadb("stock").query("UPDATE items SET amount = amount - 1 WHERE name = ?", ["lamp"]);
   * });
   */
  run<T>(work: (tx: Transaction) => Promise<T>, options: RunOptions = {}): Promise<RunResult<T>> {
    return this.whileOpen(() => this.retry(work, options));
  }

  /**
   * Returns the outcome of a transaction for which it was `unknown`. Aborts it if it is undecided. Outcomes are
   * forgotten after a day.
   *
   * @throws Error if its deciding database or cluster does not answer, or is not that of this client.
   * @example
   * if (result.outcome === "unknown") console.log(await transactions.outcome(result.tx));
   */
  outcome(tx: TxId, timeoutMs: number = TIMEOUT_MS): Promise<Outcome | "forgotten"> {
    const deadlineMs = performance.now() + timeoutMs;
    return this.whileOpen(async () => {
      if (parseTxId(tx) === undefined) throw new Error(`${tx} is not the name of a transaction`);
      const cluster = isOfLedger(tx, DATABASE_LEDGERS) ? undefined : this.withCluster;
      return (cluster ?? this.withoutCluster).outcome(tx, deadlineMs);
    });
  }

  /**
   * Refuses further calls, waits for the running ones, stops recovery and closes the connections.
   * @example
   * await transactions.close();
   */
  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.allSettled(this.calls);
    await Promise.all([this.withCluster?.close(), this.withoutCluster.close()]);
  }

  private async whileOpen<T>(start: () => Promise<T>): Promise<T> {
    if (this.isClosed) throw closed();
    const call = start();
    this.calls.add(call);
    try {
      return await call;
    } finally {
      this.calls.delete(call);
    }
  }

  private coordinationFor({ key = "", decidedBy }: RunOptions): Coordination {
    const { withCluster, withoutCluster } = this;
    if (withCluster === undefined || decidedBy === undefined) return withCluster ?? withoutCluster;
    if (key !== "")
      throw new Error("key cannot be combined with decidedBy: the cluster stores the keys");
    return this.addresses.has(decidedBy) ? withoutCluster : withCluster;
  }

  private async retry<T>(
    work: (tx: Transaction) => Promise<T>,
    options: RunOptions,
  ): Promise<RunResult<T>> {
    const { timeoutMs = TIMEOUT_MS, key = "", decidedBy } = options;
    if (!(timeoutMs > 0 && timeoutMs <= MAX_TIMEOUT_MS)) {
      throw new RangeError(`timeoutMs is ${timeoutMs}, but must be between 1 and an hour`);
    }
    const coordination = this.coordinationFor(options);
    const contender = new Contender(this.contention, options.isolation);
    const deadlineMs = performance.now() + timeoutMs;
    let plan: Plan = { key, decidedBy, deadlineMs };
    /** The error that has led to another decider. */
    let obstacle: unknown;
    const needs: Needs = { levels: new Map(), isPatient: false };
    for (let pauseMs = 10; ; pauseMs = Math.min(LONGEST_PAUSE_MS, 2 * pauseMs)) {
      const progress: Progress = {};
      try {
        const earlier = await committedWith(coordination, key, deadlineMs);
        return (
          earlier ?? (await this.attempt(work, coordination, plan, progress, needs, contender))
        );
      } catch (error) {
        const { tx, commit } = progress;
        // The changes of another run with the key may have caused the error.
        const endMs = Math.min(deadlineMs, performance.now() + KEY_MS);
        const other = tx && (await committedWith(coordination, key, endMs).catch(() => undefined));
        if (other !== undefined) return other;
        const participant =
          error instanceof ParticipantError
            ? error.participant
            : (commit?.failedAt ?? (isTemporary(error) ? tx?.failedAt : undefined));
        const isFree = tx !== undefined && plan.decidedBy === undefined;
        const decider = isFree ? coordination.betterDecider(tx, error, plan) : undefined;
        if (decider !== undefined) [plan, obstacle] = [{ ...plan, decidedBy: decider }, error];
        const isOutdated =
          tx !== undefined && (await coordination.refresh(tx, error, participant, plan));
        const mayRetry =
          (error instanceof TransactionAborted ? error.isTemporary : isTemporary(error)) ||
          tx?.hasTemporaryFailure === true ||
          isOutdated ||
          decider !== undefined;
        const waitMs = decider === undefined ? pauseMs * (0.5 + Math.random()) : 0;
        if (!mayRetry || performance.now() + waitMs >= deadlineMs) {
          // Two databases cannot prepare. The first choice of the decider was the better one.
          const isStuck = error instanceof CannotPrepare && obstacle instanceof CannotPrepare;
          throw explained(isStuck ? obstacle : error, participant, tx?.names ?? []);
        }
        await pause(waitMs);
      }
    }
  }

  private async attempt<T>(
    work: (tx: Transaction) => Promise<T>,
    coordination: Coordination,
    plan: Plan,
    progress: Progress,
    needs: Needs,
    contender: Contender,
  ): Promise<RunResult<T>> {
    const { key, deadlineMs } = plan;
    const { participants } = coordination;
    const begun = await coordination.begin(plan);
    const leftMs = Math.ceil(Math.max(1, deadlineMs - performance.now()));
    const level = contender.isSerializable && { level: "SERIALIZABLE" };
    const limits = { lockMs: Math.ceil(leftMs / 2), idleMs: leftMs, ...level };
    const waits = new Waits(contender);
    const tx = (progress.tx = new Transaction({ ...begun, participants, limits, needs, waits }));
    const newCommit = (): Commit => {
      const { id, decider: decidedBy, branches, hasKeys } = tx;
      const begin = (name: string) => tx.begin(name);
      return new Commit(
        { id, key, decidedBy, deadlineMs, branches, hasKeys },
        { ...coordination.ledgerFor(tx, plan), timers: systemTimers, participants, begin },
      );
    };
    const allWork = async (): Promise<T> => {
      for (const name of contender.inAdvance) await tx.branch(name);
      const result = await this.running.run(tx, () => tx.perform(work));
      await coordination.afterWork(tx, plan);
      return result;
    };
    let value: T;
    let readOnly: readonly Branch[] = [];
    try {
      value = await within(deadlineMs, Promise.race([allWork(), waits.yielded]));
      tx.endWork();
      readOnly = await removeReadOnly(tx.branches, tx.decider, deadlineMs);
      const preparing = (progress.commit = newCommit()).prepare();
      await coordination.prepare(() => perform(preparing));
    } catch (error) {
      tx.close();
      endReadOnly(readOnly, "aborted");
      await perform((progress.commit ?? newCommit()).abort());
      throw error;
    }
    let ending: Ending | undefined;
    try {
      ending = await perform(progress.commit.decide());
      return resultOf(ending, value);
    } finally {
      endReadOnly(readOnly, ending?.type === "committed" ? "committed" : "aborted");
    }
  }
}

/** The result of a run if another one has committed with its key. */
async function committedWith(
  coordination: Coordination,
  key: string,
  deadlineMs: number,
): Promise<RunResult<never> | undefined> {
  const tx = key === "" ? undefined : await coordination.committedWith(key, deadlineMs);
  return tx === undefined ? undefined : { outcome: "committed", tx, value: undefined, pending: [] };
}

/** @throws TransactionAborted */
function resultOf<T>(ending: Ending, value: T): RunResult<T> {
  const { type, tx } = ending;
  if (type === "committed") return { outcome: type, tx, value, pending: ending.pending };
  if (type === "repeated") return { outcome: "committed", tx, value: undefined, pending: [] };
  if (type === "unknown") return { outcome: type, tx };
  const { reason, by, cause } = ending;
  throw new TransactionAborted(tx, cause instanceof BadRequest ? cause.message : reason, by);
}
