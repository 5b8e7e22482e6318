/** The entry point for applications. */

import {
  atMost,
  type CallOptions,
  type CallOutcome,
  cancelled,
  checkCall,
  closed,
  type CloseOptions,
  closeTimeout,
  pause,
} from "@quorate/calls";
import type { Outcome, TxId } from "@quorate/commit";
import { parseTxId } from "@quorate/commit/ledger";
import { checkOptionNames, checkWholeNumber, type OptionNames, shownValue } from "@quorate/kernel";
import { checkLogger, consoleLog, type Log } from "@quorate/net/log";

import type { Adapter, OrmName } from "../enlist/orm.ts";
import { captureContext, scopes } from "../enlist/pools.ts";
import { candidatesOf, type ParticipantAddress } from "../participants/directory.ts";
import type { ParticipantRisk } from "../participants/risks.ts";
import { ActiveList } from "../active-list.ts";
import { ExpiringTimers } from "../tasks.ts";
import { waitAndStop } from "../time.ts";
import { Contention } from "./contender.ts";
import { Coordinator } from "./coordinator.ts";
import {
  checkRun,
  type Committed,
  type OrmOptions,
  Run,
  type RunContext,
  TIMEOUT_MS,
  type TransactionRunOptions,
} from "./run.ts";
import { prometheusText, type TransactionStats } from "./stats.ts";
import { Stop } from "./stop.ts";
import { type DistributedTransaction, type Job, Transaction } from "./transaction.ts";

type Addresses = Readonly<Record<string, string | ParticipantAddress | undefined>>;
type Work<Participants, Names extends keyof Participants, T> = (
  tx: NoInfer<DistributedTransaction<Participants, Names>>,
) => PromiseLike<T>;

export interface TransactionsOptions<Participants extends Addresses = Addresses> {
  /**
   * The databases and services by name. A database is `{ url, orm }`, and a service is a URL.
   *
   * The order of the databases matters: their transactions nest in it. The last is the innermost, so it commits first,
   * and stores the decision. The others need prepared transactions. A MariaDB, or a MySQL with a binary log, must be
   * last, unless its entry has `accept`.
   */
  readonly participants: Participants;
  /**
   * Fails a run whose function sends a query through an enlisted ORM or pool itself, and not through its handle. Such a
   * write would commit alone. Reads are refused too, so this suits tests. Default false.
   */
  readonly strict?: boolean | undefined;
  /**
   * The default for the `retry` option of `run`. Set it only if all your functions are safe to repeat. Default false.
   */
  readonly retry?: boolean | undefined;
  /**
   * Maximum number of Quorate's own connections to each participant, not counting two for recovery. In a database they
   * look up keys and outcomes, while your transactions use your own pool. Default 20.
   */
  readonly connections?: number | undefined;
  /**
   * Receives what recovery does and what goes wrong after a commit, such as the error of an `afterCommit` hook. By
   * default, warnings and errors go to the console.
   */
  readonly logger?: Log | undefined;
}

const OPTIONS: OptionNames<TransactionsOptions> = {
  participants: true,
  strict: true,
  retry: true,
  connections: true,
  logger: true,
};

/** Runs transactions that commit in all of their participants or in none. */
export class Transactions<Participants extends Addresses = Addresses> {
  private readonly coordinator: Coordinator;
  private readonly adapters = new Map<string, Adapter<unknown, unknown>>();
  private readonly accepted = new Map<string, readonly ParticipantRisk[]>();
  private readonly isStrict: boolean;
  private readonly mayRepeat: boolean;
  /** The calls in progress, which `close` waits for, each with the object that stops it. */
  private readonly calls = new ActiveList<{ readonly call: Promise<unknown>; readonly stop: Stop }>();
  private readonly timers = new ExpiringTimers();
  private readonly context: RunContext;
  private closing: Promise<void> | undefined;

  /**
   * Starts recovery at the `participants`, which runs until {@link close}.
   *
   * @throws TypeError or RangeError for an invalid option, name or address, or if no participant is a database
   * @example
   * const transactions = new Transactions({
   *   participants: { shop: { url: SHOP_URL, orm: fromDrizzle(db) }, stock: { url: STOCK_URL, orm: fromKnex(knex) } },
   * });
   */
  constructor(options: TransactionsOptions<Participants>) {
    checkOptions(options);
    const { participants, connections = 20, logger = consoleLog }: TransactionsOptions = options;
    const own = candidatesOf(participants);
    if (!own.some(({ type }) => type === "postgres" || type === "mariadb")) {
      throw new TypeError("participants must include a database, which stores the commit decisions");
    }
    for (const [name, address] of Object.entries(participants)) {
      this.accepted.set(name, (typeof address === "object" && address.accept) || []);
      // The cast is safe because the types of `run` let only this ORM's options reach it.
      if (typeof address === "object" && address.orm)
        this.adapters.set(name, address.orm.adapter as Adapter<unknown, unknown>);
    }
    this.isStrict = options.strict ?? false;
    this.mayRepeat = options.retry ?? false;
    this.coordinator = new Coordinator(own, connections, logger);
    const counts = { committed: 0, aborted: 0, unknown: 0, retries: 0 };
    this.context = { coordinator: this.coordinator, contention: new Contention(), counts, logger, timers: this.timers };
  }

  /**
   * Calls `work` in the async context in which the surrounding run was called, and so outside that run's ambient
   * transactions too. `strict` allows its queries.
   * @throws the error of `work`. Its queries that have succeeded stay committed.
   * @example
   * await transactions.outside(() => pool.query("INSERT INTO attempts VALUES (now())"));
   */
  async outside<T>(work: () => T | PromiseLike<T>): Promise<T> {
    const tx = scopes.getStore()?.tx;
    return tx instanceof Transaction ? tx.job.outside(async () => work()) : work();
  }

  /**
   * Calls `hook` after the surrounding run has committed, as `tx.afterCommit` does. Outside {@link run} there
   * is no commit to wait for, so it calls `hook` at once and awaits it.
   * @throws QuorateError `refused` if the surrounding run has failed or is committing, or outside `run` the error of
   *   `hook`
   * @example
   * await transactions.afterCommit(() => mailer.send(confirmation));
   */
  async afterCommit(hook: () => unknown): Promise<void> {
    // A failed run counts even if it is over, because one of its tasks may be about to announce work that was rolled
    // back.
    const tx = scopes.getStore()?.tx;
    if (!(tx instanceof Transaction) || (tx.hasCommitted && tx.job.hasEnded)) await hook();
    else tx.afterCommit(hook);
  }

  /**
   * Opens a transaction of your ORM in each database, calls `work` with their handles, and commits all of them or none.
   * A query that does not use a handle is no part of the transaction. `work` is called at most once, unless you pass
   * `retry`. Put side effects such as mail into {@link afterCommit}. Each call is a transaction of its own, even within
   * another `run`. To make a function a part of your transaction, pass it the handles.
   *
   * @returns The result of `work`, once the transaction has committed.
   * @throws `OutcomeUnknown` if the deciding database stopped answering during the commit. Then the transaction may
   *   have committed: ask {@link outcome} before you repeat it, or use the `key` option. After any other error nothing
   *   was committed. That is the error of `work`, or a QuorateError: `aborted`, `participant`, `cancelled`, `closed`,
   *   or `unavailable` after `timeoutMs`. The one exception is a statement that commits by itself in a MariaDB or MySQL
   *   that is the last database and has a binary log, such as `TRUNCATE`. The error then has the `outcome` `unknown`.
   * @example
   * await transactions.run(async ({ shop, stock }) => {
   *   await shop.insert(orders).values({ item: "lamp" });
   *   await stock("items").where({ name: "lamp" }).decrement("amount");
   * });
   */
  run<T, Names extends OrmName<Participants> = OrmName<Participants>>(
    work: Work<Participants, Names, T>,
    options?: TransactionRunOptions & OrmOptions<Participants, Names> & { readonly key?: undefined },
  ): Promise<T>;
  /**
   * Runs `work` with an idempotency key.
   * @returns The result of `work`, or undefined if an earlier run with the same `key` has committed.
   * @throws the same errors as without a key. After `OutcomeUnknown` it is safe to repeat the call.
   * @example
   * await transactions.run((tx) => placeOrder(tx, order), { key: `order ${order.id}` });
   */
  run<T, Names extends OrmName<Participants> = OrmName<Participants>>(
    work: Work<Participants, Names, T>,
    options?: TransactionRunOptions & OrmOptions<Participants, Names>,
  ): Promise<T | undefined>;
  async run<T>(work: (tx: never) => PromiseLike<T>, options: object = {}): Promise<T | undefined> {
    return (await this.start(this.jobOf(work, options), options)).value;
  }

  /**
   * Performs a {@link run}, and resolves to all that is known about its commit.
   * @internal
   */
  commit<T, Names extends OrmName<Participants> = OrmName<Participants>>(
    work: Work<Participants, Names, T>,
    options?: TransactionRunOptions & OrmOptions<Participants, Names>,
  ): Promise<Committed<T>>;
  async commit<T>(work: (tx: never) => PromiseLike<T>, options: object = {}): Promise<Committed<T>> {
    return this.start(this.jobOf(work, options), options);
  }

  /**
   * Finds out what became of a transaction whose `run` rejected with `OutcomeUnknown`. If it is still undecided, this
   * call aborts it. Outcomes are forgotten after a day.
   * @param tx - The error's `tx`.
   * @param options - `timeoutMs` is 10 s by default.
   * @throws QuorateError `unavailable` if the deciding database does not answer, `refused` if it is not one that this
   *   client uses, `cancelled` or `closed`. The call may have aborted the transaction all the same, and is safe to
   *   repeat.
   * @example
   * if (error instanceof OutcomeUnknown) console.log(await transactions.outcome(error.tx));
   */
  async outcome(tx: TxId, options: CallOptions = {}): Promise<Outcome | "forgotten"> {
    checkTxId(tx);
    checkCall(options);
    const what = `the database that decides ${tx} did not answer`;
    return this.ask((ended) => this.coordinator.outcome(tx, ended), options, what, "unknown");
  }

  /**
   * Waits until the changes of a committed run can be read in all databases. They commit one after another, so a job
   * that the run has queued in one database may start before its rows have appeared in another. Call this first in such
   * a job.
   * @param tx - The run's `tx.id`, which you put into the job.
   * @param options - `participants` names the databases that the job will read, and is all of them by default.
   *   `timeoutMs` is 10 s by default.
   * @throws QuorateError `unavailable` if a branch is still prepared after `timeoutMs`, `participant` if a database
   *   cannot be asked, `cancelled` or `closed`. The call changes nothing, and is safe to repeat.
   * @example
   * await transactions.visible(job.data.tx);
   */
  async visible(
    tx: TxId,
    options: CallOptions & { readonly participants?: readonly string[] | undefined } = {},
  ): Promise<void> {
    checkTxId(tx);
    checkCall(options, { signal: true, timeoutMs: true, participants: true });
    const { participants: names } = options;
    if (names !== undefined && !Array.isArray(names)) throw new TypeError("participants must be a list of names");
    const { participants } = this.coordinator;
    const waitAt = async (name: string, ended: AbortSignal): Promise<void> => {
      const database = await participants.get(name);
      if (database?.type !== "postgres" && database?.type !== "mariadb") return;
      // A branch's name is that of its attempt, followed by the deciding database.
      const isPrepared = async () => (await database.inDoubt()).some((each) => `${each}.`.startsWith(`${tx}.`));
      for (let ms = 2; !ended.aborted && (await isPrepared()); ms *= 2)
        await pause(Math.min(ms, 250), { signal: ended });
    };
    const wait = async (ended: AbortSignal): Promise<void> => {
      const unknown = names?.find((name) => !participants.names.includes(name));
      if (unknown !== undefined) throw new TypeError(`${unknown} is no participant`);
      await Promise.all((names ?? participants.names).map((name) => waitAt(name, ended)));
    };
    await this.ask(wait, options, `${tx} has not ended in all databases`, "never");
  }

  /**
   * Returns this object's counters, and the branches in doubt that its recovery saw at the last poll. It sends no
   * query.
   * @example
   * if (transactions.stats().oldestInDoubtMs > 60_000) console.error("a branch has held its locks for a minute");
   */
  stats(): TransactionStats {
    return { ...this.context.counts, ...this.coordinator.recoveryStats() };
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
   * Refuses further calls, waits for the running ones, stops recovery and closes Quorate's own connections. Your pools
   * stay open.
   * @param options - After `timeoutMs`, the remaining runs are rolled back and reject with QuorateError `closed`, or
   *   with `OutcomeUnknown` if their commit has been requested. Closing the connections may take another second. By
   *   default, `close` waits until each run has ended, which its own `timeoutMs` ensures.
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

  /** @throws TypeError or RangeError for an invalid argument of `run`, or QuorateError `cancelled` */
  private jobOf<T>(work: (tx: never) => PromiseLike<T>, options: TransactionRunOptions & OrmOptions): Job<T> {
    checkRun(work, options);
    const { using = [...this.adapters.keys()], with: given = {}, retry: mayRepeat = this.mayRepeat } = options;
    if (!Array.isArray(using)) throw new TypeError("using must be a list of the names of databases");
    if (typeof given !== "object") throw new TypeError("with must be an object that has options for each database");
    const own = new Map(Object.entries(given));
    const [unknown] = using.filter((name) => !this.adapters.has(name)).map(String);
    if (unknown !== undefined) throw new TypeError(`using names ${unknown}, which is no participant with an orm`);
    const used = [...this.adapters].filter(([name]) => using.includes(name));
    const orms = used.map(([name, adapter]) => ({ name, adapter, options: own.get(name) }));
    const unused = [...own.keys()].find((name) => !using.includes(name));
    if (unused !== undefined) throw new TypeError(`with names ${unused}, which is no database that this run uses`);
    const { isStrict, accepted } = this;
    // The cast is safe because the function gets a handle for each of these ORMs.
    return { outside: captureContext(), work: work as Job<T>["work"], orms, isStrict, accepted, mayRepeat };
  }

  private start<T>(job: Job<T>, options: TransactionRunOptions): Promise<Committed<T>> {
    return this.whileOpen(options.signal, (stop) => new Run(job, options, stop, this.context).result());
  }

  private async shutDown(timeoutMs: number): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs;
    await atMost(timeoutMs, Promise.allSettled(this.calls.values.map(({ call }) => call)));
    for (const { stop } of this.calls.values) stop.abort(closed());
    await this.coordinator.close(deadlineMs);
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
}

/** @throws TypeError unless `tx` is the name of a transaction */
function checkTxId(tx: TxId): void {
  if (typeof tx !== "string" || parseTxId(tx) === undefined) {
    throw new TypeError(`${shownValue(tx)} is not the name of a transaction`);
  }
}

/** @throws TypeError or RangeError */
function checkOptions(options: TransactionsOptions): void {
  checkOptionNames(options, OPTIONS);
  const { participants, connections, logger } = options;
  if (Object.prototype.toString.call(participants) !== "[object Object]") {
    throw new TypeError("participants must be an object, such as { shop: { url, orm } }");
  }
  if (typeof (options.strict ?? false) !== "boolean") throw new TypeError("strict must be true or false");
  if (typeof (options.retry ?? false) !== "boolean") throw new TypeError("retry must be true or false");
  checkWholeNumber("connections", connections, 1);
  checkLogger(logger);
}
