/**
 * The entry point for applications. It holds the participants, and chooses for each run whether a cluster or one of the
 * databases decides the commit.
 */

import { AsyncLocalStorage } from "node:async_hooks";

import {
  atMost,
  type CallOptions,
  type CallOutcome,
  cancelled,
  checkCall,
  type ClientTls,
  closed,
  type CloseOptions,
  closeTimeout,
  pause,
} from "@quorate/calls";
import { checkTls } from "@quorate/calls/node";
import type { Outcome, TxId } from "@quorate/commit";
import { DATABASE_LEDGERS, isOfLedger, parseTxId } from "@quorate/commit/ledger";
import { checkOptionNames, checkWholeNumber, type OptionNames, shownValue } from "@quorate/kernel";
import { checkLogger, consoleLog, type Log } from "@quorate/net/log";

import { candidatesOf, type ParticipantAddress } from "../participants/directory.ts";
import type { Candidate } from "../participants/open.ts";
import { Roster } from "../roster.ts";
import { ExpiringTimers } from "../tasks.ts";
import { waitAndStop } from "../time.ts";
import { Contention } from "./contender.ts";
import type { Coordination } from "./coordination.ts";
import { joinRun } from "./joined-run.ts";
import { checkRun, type Committed, Run, type RunContext, TIMEOUT_MS, type TransactionRunOptions } from "./run.ts";
import { prometheusText, type TransactionStats } from "./stats.ts";
import { Stop } from "./stop.ts";
import type { DistributedTransaction } from "./transaction.ts";
import { WithCluster } from "./with-cluster.ts";
import { WithoutCluster } from "./without-cluster.ts";

export interface TransactionsOptions {
  /**
   * The databases and services by name, each a URL such as `postgres://app:secret@db1/shop` or `mysql://…`. With a
   * cluster, operators may leave out those that are registered there.
   */
  readonly participants?: Readonly<Record<string, string | ParticipantAddress | undefined>>;
  /** `host:port` of the HTTP ports of a cluster, which then decides and recovers. Default: the databases decide. */
  readonly endpoints?: readonly string[] | undefined;
  /** Certificates, if the nodes at `endpoints` use TLS. A database's TLS settings belong in its URL. */
  readonly tls?: ClientTls | undefined;
  /** Maximum number of connections to each database, not counting two for recovery. Default 20. */
  readonly connections?: number | undefined;
  /**
   * Receives what recovery does and what goes wrong after a commit, such as the error of an `afterCommit` hook. By
   * default, warnings and errors go to the console.
   */
  readonly logger?: Log | undefined;
}

const OPTIONS: OptionNames<TransactionsOptions> = {
  participants: true,
  endpoints: true,
  tls: true,
  connections: true,
  logger: true,
};

/** Runs transactions that commit in all of their participants or in none. */
export class Transactions {
  private readonly addresses: ReadonlyMap<string, Candidate>;
  private readonly withCluster: WithCluster | undefined;
  /**
   * Coordinates the transactions that a database decides. It exists even when a cluster is configured, because it also
   * recovers earlier transactions that ran without the cluster.
   */
  private readonly withoutCluster: WithoutCluster;
  private readonly running = new AsyncLocalStorage<DistributedTransaction | undefined>();
  /** The calls in progress, which `close` waits for, each with the object that stops it. */
  private readonly calls = new Roster<{ readonly call: Promise<unknown>; readonly stop: Stop }>();
  private readonly timers = new ExpiringTimers();
  private readonly context: RunContext;
  private closing: Promise<void> | undefined;

  /**
   * Starts recovery at the `participants`, which runs until {@link close}.
   *
   * @throws TypeError or RangeError for an invalid option, name or address, or with neither a database nor `endpoints`
   * @example
   * const transactions = new Transactions({
   *   participants: { shop: "postgres://app:secret@db1/shop", stock: "mysql://app:secret@db2/stock" },
   * });
   */
  constructor(options: TransactionsOptions) {
    checkOptions(options);
    const { participants = {}, endpoints, tls, connections = 20, logger = consoleLog } = options;
    const own = candidatesOf(participants);
    if (endpoints === undefined && !own.some(({ type }) => type === "postgres" || type === "mariadb")) {
      throw new TypeError("without endpoints, participants must include a database, which stores the commit decisions");
    }
    this.addresses = new Map(own.map((each) => [each.name, each]));
    this.withCluster = endpoints && new WithCluster(endpoints, tls, own, connections, () => this.withoutCluster);
    this.withoutCluster = new WithoutCluster(own, connections, logger);
    const counts = { committed: 0, aborted: 0, unknown: 0, retries: 0 };
    this.context = { contention: new Contention(), counts, logger, timers: this.timers };
  }

  /**
   * The transaction within whose `work` function the calling code runs, even if that transaction has ended. It is
   * undefined outside {@link run}.
   * @example
   * await transactions.current?.postgres("shop").query("INSERT INTO audit VALUES ('order')");
   */
  get current(): DistributedTransaction | undefined {
    return this.running.getStore();
  }

  /**
   * Calls `work` outside the {@link current} transaction: its queries through pools commit alone, and may outlast the run.
   * @throws the error of `work`. Its queries that have succeeded stay committed.
   * @example
   * await transactions.outside(() => pool.query("INSERT INTO attempts VALUES (now())"));
   */
  outside<T>(work: () => T | PromiseLike<T>): Promise<T> {
    return this.leave(async () => work());
  }

  /**
   * Calls `work` outside the current transaction, like {@link outside}, but does not wrap its result in a promise.
   * @internal
   */
  leave<T>(work: () => T): T {
    return this.running.run(undefined, work);
  }

  /**
   * Calls `hook` after the {@link current} transaction has committed, as `tx.afterCommit` does. Outside {@link run} there
   * is no commit to wait for, so it calls `hook` at once and awaits it.
   * @throws QuorateError `refused` if the current transaction has ended, or outside `run` the error of `hook`
   * @example
   * await transactions.afterCommit(() => mailer.send(confirmation));
   */
  async afterCommit(hook: () => unknown): Promise<void> {
    const tx = this.current;
    if (tx === undefined) await hook();
    else tx.afterCommit(hook);
  }

  /**
   * The address that `participants` has for a name.
   * @internal
   */
  addressOf(name: string): Candidate | undefined {
    return this.addresses.get(name);
  }

  /**
   * Runs `work` and commits all changes that it makes through `tx` or our pools, or none. After a participant's conflict or lost connection
   * `work` runs again, so put other side effects into {@link afterCommit}. A call within another `run` joins that transaction,
   * and commits with it. If it fails, the outer run cannot commit either.
   *
   * @returns The result of `work`, once the transaction has committed.
   * @throws `OutcomeUnknown` if the deciding database or cluster stopped answering during the commit. Then the transaction may
   *   have committed: ask {@link outcome} before you repeat it, or use the `key` option. After any other error nothing was
   *   committed. That is the error of `work`, or a QuorateError: `aborted`, `participant`, `cancelled`, `closed`, or
   *   `unavailable` after `timeoutMs`.
   * @example
   * await transactions.run(async (tx) => {
   *   await tx.postgres("shop").query("INSERT INTO orders VALUES ($1)", ["lamp"]);
   *   await tx.mariadb("stock").query("UPDATE items SET amount = amount - 1 WHERE name = ?", ["lamp"]);
   * });
   */
  run<T>(
    work: (tx: DistributedTransaction) => Promise<T>,
    options?: TransactionRunOptions & { readonly key?: undefined },
  ): Promise<T>;
  /**
   * Runs `work` with an idempotency key.
   * @returns The result of `work`, or undefined if an earlier run with the same `key` has committed.
   * @throws the same errors as without a key. After `OutcomeUnknown` it is safe to repeat the call.
   * @example
   * await transactions.run(() => placeOrder(order), { key: `order ${order.id}` });
   */
  run<T>(work: (tx: DistributedTransaction) => Promise<T>, options?: TransactionRunOptions): Promise<T | undefined>;
  async run<T>(
    work: (tx: DistributedTransaction) => Promise<T>,
    options: TransactionRunOptions = {},
  ): Promise<T | undefined> {
    const outer = this.current;
    if (outer === undefined) return (await this.start(work, options)).value;
    // A nested call is accepted even during `close`, which waits for the outer run.
    checkRun(work, options);
    return joinRun(outer, work, options);
  }

  /**
   * Performs an outermost {@link run}, and resolves to all that is known about its commit.
   * @internal
   */
  async commit<T>(
    work: (tx: DistributedTransaction) => Promise<T>,
    options: TransactionRunOptions = {},
  ): Promise<Committed<T>> {
    return this.start(work, options);
  }

  /**
   * Finds out what became of a transaction whose `run` rejected with `OutcomeUnknown`. If it is still undecided, this call
   * aborts it. Outcomes are forgotten after a day.
   * @param tx - The error's `tx`.
   * @param options - `timeoutMs` is 10 s by default.
   * @throws QuorateError `unavailable` if the deciding database or cluster does not answer, `refused` if it is not one that this
   *   client uses, `cancelled` or `closed`. The call may have aborted the transaction all the same, and is safe to repeat.
   * @example
   * if (error instanceof OutcomeUnknown) console.log(await transactions.outcome(error.tx));
   */
  async outcome(tx: TxId, options: CallOptions = {}): Promise<Outcome | "forgotten"> {
    const coordination = this.coordinationOf(tx);
    checkCall(options);
    const what = `the database or cluster that decides ${tx} did not answer`;
    return this.ask((ended) => coordination.outcome(tx, ended), options, what, "unknown");
  }

  /**
   * Waits until the changes of a committed run can be read in all databases. They commit one after another, so a job that
   * the run has queued in one database may start before its rows have appeared in another. Call this first in such a job.
   * @param tx - The run's `tx.id`, which you put into the job.
   * @param options - `participants` names the databases that the job will read, and is all of them by default. `timeoutMs`
   *   is 10 s by default.
   * @throws QuorateError `unavailable` if a branch is still prepared after `timeoutMs`, `participant` if a database cannot be
   *   asked, `cancelled` or `closed`. The call changes nothing, and is safe to repeat.
   * @example
   * await transactions.visible(job.data.tx);
   */
  async visible(
    tx: TxId,
    options: CallOptions & { readonly participants?: readonly string[] | undefined } = {},
  ): Promise<void> {
    const coordination = this.coordinationOf(tx);
    checkCall(options, { signal: true, timeoutMs: true, participants: true });
    const { participants: names } = options;
    if (names !== undefined && !Array.isArray(names)) throw new TypeError("participants must be a list of names");
    const { participants } = coordination;
    const waitAt = async (name: string, ended: AbortSignal): Promise<void> => {
      const database = await participants.get(name);
      if (database?.type !== "postgres" && database?.type !== "mariadb") return;
      // A branch's name is that of its attempt, followed by the deciding database.
      const isPrepared = async () =>
        (await database.inDoubt(parseTxId(tx)!.ledger)).some((each) => `${each}.`.startsWith(`${tx}.`));
      for (let ms = 2; !ended.aborted && (await isPrepared()); ms *= 2)
        await pause(Math.min(ms, 250), { signal: ended });
    };
    const wait = async (ended: AbortSignal): Promise<void> => {
      await coordination.ready?.(ended);
      const unknown = names?.find((name) => !participants.names.includes(name));
      if (unknown !== undefined) throw new TypeError(`${unknown} is no participant`);
      await Promise.all((names ?? participants.names).map((name) => waitAt(name, ended)));
    };
    await this.ask(wait, options, `${tx} has not ended in all databases`, "never");
  }

  /**
   * Returns this object's counters, and the branches in doubt that its recovery saw at the last poll. It sends no query.
   * @example
   * if (transactions.stats().oldestInDoubtMs > 60_000) console.error("a branch has held its locks for a minute");
   */
  stats(): TransactionStats {
    return { ...this.context.counts, ...this.withoutCluster.recoveryStats() };
  }

  /**
   * Returns {@link stats} in Prometheus's text format. The names of the metrics begin with `quorate_tx_`.
   * @example
   * app.get("/metrics", (request, response) => response.type("text/plain").send(transactions.metrics()));
   */
  metrics(): string {
    return prometheusText(this.stats());
  }

  /**
   * Refuses further calls, waits for the running ones, stops recovery and closes the connections.
   * @param options - After `timeoutMs`, the remaining runs are rolled back and reject with QuorateError `closed`, or with
   *   `OutcomeUnknown` if their commit has been requested. Closing the connections may take another second. By default, `close`
   *   waits until each run has ended, which its own `timeoutMs` ensures.
   * @throws TypeError or RangeError for an invalid option
   * @example
   * await transactions.close({ timeoutMs: 5000 });
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeout(options, Infinity);
    await (this.closing ??= this.shutDown(timeoutMs));
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private start<T>(
    work: (tx: DistributedTransaction) => Promise<T>,
    options: TransactionRunOptions,
  ): Promise<Committed<T>> {
    checkRun(work, options);
    const coordination = this.coordinationFor(options);
    const asCurrent = (tx: DistributedTransaction) => this.running.run(tx, () => tx.perform(work));
    return this.whileOpen(options.signal, (stop) =>
      new Run(asCurrent, options, stop, coordination, this.context).result(),
    );
  }

  private async shutDown(timeoutMs: number): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs;
    await atMost(timeoutMs, Promise.allSettled(this.calls.values.map(({ call }) => call)));
    for (const { stop } of this.calls.values) stop.abort(closed());
    await Promise.all([this.withCluster?.close(), this.withoutCluster.close(deadlineMs)]);
    // A commit that is still waiting for an answer will get none now.
    this.timers.expire();
  }

  /** Makes a call, which is stopped by the caller's signal or by `close`. */
  private whileOpen<T>(signal: AbortSignal | undefined, start: (stop: Stop) => Promise<T>): Promise<T> {
    if (this.closing !== undefined) return Promise.reject(closed());
    const stop = new Stop();
    const onAbort = (): void => stop.abort(cancelled(signal!));
    signal?.addEventListener("abort", onAbort);
    const call = start(stop);
    const remove = this.calls.add({ call, stop });
    const onEnd = (): void => {
      remove();
      signal?.removeEventListener("abort", onAbort);
    };
    call.then(onEnd, onEnd);
    return call;
  }

  /** Makes a call that keeps asking until it has its answer, or until its signal aborts. */
  private ask<T>(
    call: (ended: AbortSignal) => Promise<T>,
    options: CallOptions,
    what: string,
    outcome: CallOutcome,
  ): Promise<T> {
    const { signal, timeoutMs = TIMEOUT_MS } = options;
    return this.whileOpen(signal, async (stop) => {
      try {
        return await waitAndStop(call, { signal: stop.signal, timeoutMs }, what, outcome);
      } catch (error) {
        if (stop.reason === undefined) throw error;
        throw signal?.aborted === true ? cancelled(signal, outcome) : closed(outcome);
      }
    });
  }

  /** @throws TypeError unless `tx` is the name of a transaction */
  private coordinationOf(tx: TxId): Coordination {
    if (typeof tx !== "string" || parseTxId(tx) === undefined) {
      throw new TypeError(`${shownValue(tx)} is not the name of a transaction`);
    }
    return (isOfLedger(tx, DATABASE_LEDGERS) ? undefined : this.withCluster) ?? this.withoutCluster;
  }

  private coordinationFor({ key = "", decidedBy }: TransactionRunOptions): Coordination {
    const { withCluster, withoutCluster } = this;
    if (withCluster === undefined || decidedBy === undefined) return withCluster ?? withoutCluster;
    if (key !== "") throw new TypeError("key cannot be combined with decidedBy: the cluster stores the keys");
    return this.addresses.has(decidedBy) ? withoutCluster : withCluster;
  }
}

/** @throws TypeError or RangeError */
function checkOptions(options: TransactionsOptions): void {
  checkOptionNames(options, OPTIONS);
  const { participants = {}, endpoints, tls, connections, logger } = options;
  if (Object.prototype.toString.call(participants) !== "[object Object]") {
    throw new TypeError('participants must be an object, such as { shop: "postgres://app@db1/shop" }');
  }
  if (endpoints !== undefined && !(Array.isArray(endpoints) && endpoints.every((each) => typeof each === "string"))) {
    throw new TypeError('endpoints must be a list of addresses, such as ["10.0.0.1:7500"]');
  }
  checkTls(tls);
  if (tls !== undefined && endpoints === undefined) {
    throw new TypeError("tls is for the nodes at endpoints; a database's TLS settings belong in its URL");
  }
  checkWholeNumber("connections", connections, 1);
  checkLogger(logger);
}
