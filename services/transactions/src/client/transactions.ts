/**
 * The entry point for applications. It holds the participants, and chooses for each run whether a cluster or one of the
 * databases decides the commit.
 */

import { AsyncLocalStorage } from "node:async_hooks";

import { type ClientTls, closed } from "@quorate/calls";
import type { Outcome, TxId } from "@quorate/commit";
import { DATABASE_LEDGERS, isOfLedger, parseTxId, type RecoveryEvent } from "@quorate/commit/ledger";

import { candidatesOf, type ParticipantAddress } from "../participants/directory.ts";
import type { Candidate } from "../participants/open.ts";
import { Contention } from "./contender.ts";
import type { Coordination } from "./coordination.ts";
import { joinRun } from "./joined-run.ts";
import { checkOptions } from "./options.ts";
import { Run, type RunOptions, type RunResult, TIMEOUT_MS } from "./run.ts";
import { prometheusText, type RunCounts, type TransactionStats } from "./stats.ts";
import type { Transaction } from "./transaction.ts";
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
  /** Maximum number of connections to each database, not counting two for recovery. Default 20. */
  readonly connections?: number;
  /** Receives the events of recovery in this process, for a log: a branch was ended or cannot be decided, or a participant has failed. */
  readonly onRecovery?: (event: RecoveryEvent) => void;
}

/** Runs transactions that commit in all of their participants or in none. */
export class Transactions {
  private readonly addresses: ReadonlyMap<string, Candidate>;
  private readonly withCluster: WithCluster | undefined;
  /**
   * Coordinates the transactions that a database decides. It exists even when a cluster is configured, because it also
   * recovers earlier transactions that ran without the cluster.
   */
  private readonly withoutCluster: WithoutCluster;
  private readonly running = new AsyncLocalStorage<Transaction | undefined>();
  /** The calls in progress, which `close` waits for. */
  private readonly calls = new Set<Promise<unknown>>();
  private readonly contention = new Contention();
  private readonly counts: RunCounts = { committed: 0, aborted: 0, unknown: 0, retries: 0 };
  private isClosed = false;

  /**
   * Starts recovery at the `participants`, which runs until {@link close}.
   *
   * @throws Error for an invalid option, name or address, or with neither a database nor `endpoints`
   * @example
   * const transactions = new Transactions({
   *   participants: { shop: "postgres://app:secret@db1/shop", stock: "mysql://app:secret@db2/stock" },
   * });
   */
  constructor(options: TransactionsOptions) {
    const { participants = {}, endpoints, tls, connections = 20, onRecovery = () => {} } = options;
    checkOptions(options, ["participants", "endpoints", "tls", "connections", "onRecovery"]);
    const own = candidatesOf(participants);
    if (endpoints === undefined && !own.some(({ type }) => type === "postgres" || type === "mariadb")) {
      throw new TypeError("without endpoints, participants must include a database, which stores the commit decisions");
    }
    this.addresses = new Map(own.map((each) => [each.name, each]));
    this.withCluster = endpoints && new WithCluster(endpoints, tls, own, connections, () => this.withoutCluster);
    this.withoutCluster = new WithoutCluster(own, connections, onRecovery);
  }

  /**
   * The transaction within whose `work` function the calling code runs, even if that transaction has ended. It is
   * undefined outside {@link run}.
   * @example
   * await transactions.current?.postgres("shop").query("INSERT INTO audit VALUES ('order')");
   */
  get current(): Transaction | undefined {
    return this.running.getStore();
  }

  /**
   * Calls `work` outside the {@link current} transaction: its queries through pools commit alone, and may outlast the run.
   * @throws the error of `work`. Its queries that have succeeded stay committed.
   * @example
   * await transactions.outside(() => pool.query("INSERT INTO attempts VALUES (now())"));
   */
  outside<T>(work: () => T | PromiseLike<T>): Promise<T> {
    return this.running.run(undefined, async () => work());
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
   * Runs `work` and commits all changes that it makes through `tx` or our pools, or none. After a conflict or a lost connection
   * `work` runs again, so put other side effects into {@link afterCommit}. A call within another `run` joins that transaction, and
   * resolves to `outcome: "joined"`. If it fails, the outer run cannot commit either.
   *
   * @returns `outcome: "committed"` with the `value` of `work`, or `outcome: "unknown"` if the deciding database or cluster
   *   stopped answering during the commit. Then the transaction may have committed: ask {@link outcome} before you repeat it,
   *   or use the `key` option.
   * @throws the error of `work` or of a participant, `TransactionAborted`, the reason of `signal`, or QuorateError `unavailable` after `timeoutMs`.
   *   Whenever `run` throws, nothing was committed at any participant.
   * @example
   * const result = await transactions.run(async (tx) => {
   *   await tx.postgres("shop").query("INSERT INTO orders VALUES ($1)", ["lamp"]);
   *   await tx.mariadb("stock").query("UPDATE items SET amount = amount - 1 WHERE name = ?", ["lamp"]);
   * });
   */
  run<T>(work: (tx: Transaction) => Promise<T>, options: RunOptions = {}): Promise<RunResult<T>> {
    const outer = this.current;
    // A nested call is accepted even during `close`, which waits for the outer run.
    if (outer !== undefined) return joinRun(outer, work, options);
    const asCurrent = (tx: Transaction) => this.running.run(tx, () => tx.perform(work));
    return this.whileOpen(() =>
      new Run(asCurrent, options, this.coordinationFor(options), this.contention, this.counts).result(),
    );
  }

  /**
   * Finds out what became of a transaction whose outcome was `unknown`. If it is still undecided, this call aborts it. Outcomes
   * are forgotten after a day.
   * @param timeoutMs - How long to wait for the deciding database or cluster. Default 10 s.
   * @throws Error if the deciding database or cluster does not answer, or is not one that this client uses. The call may have
   *   aborted the transaction all the same, and is safe to repeat.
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
   * Returns this object's counters, and the branches in doubt that its recovery saw at the last poll. It sends no query.
   * @example
   * if (transactions.stats().oldestInDoubtMs > 60_000) console.error("a branch has held its locks for a minute");
   */
  stats(): TransactionStats {
    return { ...this.counts, ...this.withoutCluster.recoveryStats() };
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
   * @throws the driver's error if a connection cannot be closed. That changes the outcome of no transaction.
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
    if (key !== "") throw new Error("key cannot be combined with decidedBy: the cluster stores the keys");
    return this.addresses.has(decidedBy) ? withoutCluster : withCluster;
  }
}
