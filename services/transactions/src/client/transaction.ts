/** One attempt at a transaction: its branches and its work in key spaces. */

import { randomInt } from "node:crypto";

import { pause, QuorateError } from "@quorate/calls";
import type { TxId } from "@quorate/commit";
import { nameAt, txIdOf } from "@quorate/commit/ledger";
import type { RowDataPacket } from "mysql2";

import { isDatabaseBranch } from "../participants/database-branch.ts";
import type { Connections } from "../participants/directory.ts";
import type { MariaDbBranch } from "../participants/mariadb-branch.ts";
import type { OpenParticipant } from "../participants/open.ts";
import { type Branch, type BranchLimits, ParticipantError } from "../participants/participant.ts";
import type { PostgresBranch } from "../participants/postgres-branch.ts";
import { isTemporary } from "../participants/temporary.ts";
import { type Needs, type PooledDatabase, Restart, Savepoints } from "../pools/savepoints.ts";
import type { DatabaseType } from "../pools/statements.ts";
import { TimeLimit } from "../time.ts";
import { ended } from "./aborted.ts";
import { bareWork } from "./bare-work.ts";
import { KeyspaceWork, type ReadKeys } from "./keyspace-work.ts";
import type { KeyWorkRequest } from "./ledger-client.ts";
import type { Waits } from "./waits.ts";

type BranchOf<T extends OpenParticipant["type"]> = Awaited<ReturnType<Extract<OpenParticipant, { type: T }>["begin"]>>;

/** Work of a transaction in a PostgreSQL database; results are those of `pg`. */
export type PostgresWork = Pick<PostgresBranch, "query">;
/** Work of a transaction in a MariaDB database; results are those of `mysql2/promise`. */
export type MariaDbWork = Pick<MariaDbBranch, "query">;

export interface HttpWork {
  /**
   * Adds a JSON value that the service applies if the transaction commits. The value is sent with the prepare request.
   * @throws QuorateError `participant` if no HTTP participant has this name, or `refused` if the transaction has ended. The service
   *   has received nothing then.
   * @example
   * await tx.http("billing").add({ invoice: 7 });
   */
  add(work: unknown): Promise<void>;
}

interface Naming {
  readonly id: TxId;
  /** The database that stores the commit decision, or undefined if the cluster's ledger does. */
  readonly decider: string | undefined;
}

export interface AttemptOptions {
  /**
   * Chooses the transaction's name and its deciding database. It is called once, with the participant of the first
   * branch.
   */
  readonly name: (first: string | undefined) => Naming;
  readonly participants: Connections;
  readonly limits: BranchLimits;
  readonly readKeys: ReadKeys;
  readonly needs: Needs;
  readonly waits: Waits;
}

/**
 * The pauses between repeated requests to cancel a statement. A single request is not enough, because it has no effect
 * if it reaches the server before the statement does.
 */
const CANCEL_PAUSES_MS = [100, 400, 1500];

/** What the function of `Transactions.run` receives. It reaches the participants within the transaction. */
export class DistributedTransaction {
  private readonly name: AttemptOptions["name"];
  private naming: Naming | undefined;
  private readonly participants: Connections;
  private readonly limits: BranchLimits;
  private readonly readKeys: ReadKeys;
  private readonly waits: Waits;
  /**
   * The transaction's branches by participant name.
   * @internal
   */
  readonly branches: Map<string, Promise<Branch>> = new Map();
  /** Work in this cluster's key spaces. `remoteSpaces` has the work in other clusters' key spaces. */
  private readonly spaces = new Map<string, KeyspaceWork>();
  private readonly remoteSpaces = new Map<string, KeyspaceWork>();
  /** The latest query to each participant, for as long as it is running. */
  private readonly queries = new Map<string, Promise<unknown>>();
  /** The participant names that the application's work has used although they were not registered. */
  private missing: readonly string[] = [];
  private isClosed = false;
  private readonly needs: Needs;
  /** The savepoints of the databases that the work has used through pools. */
  private readonly savepoints = new Map<string, Savepoints>();
  /**
   * The first database in which a query hit a conflict or lost its connection.
   * @internal
   */
  failedAt: string | undefined;
  private hasReturned = false;
  /** The statements that the work has sent straight to each database, until it first uses a pool there. */
  private readonly direct = new Map<string, string[]>();
  /**
   * The functions to call after the commit, in order.
   * @internal
   */
  readonly hooks: (() => unknown)[] = [];
  /**
   * Number of nested calls of `run` that are in progress.
   * @internal
   */
  joinedRuns = 0;
  /** The error of a nested call of `run`. It keeps this attempt from committing, even if the work catches it. */
  private joinedFailure: { readonly cause: unknown } | undefined;
  /**
   * Rejects when the work must stop at once, as after an abort signal. It never resolves.
   * @internal
   */
  readonly interrupted: Promise<never>;
  private interrupt!: (reason: unknown) => void;

  /** @internal */
  constructor({ name, participants, limits, readKeys, needs, waits }: AttemptOptions) {
    this.name = name;
    this.participants = participants;
    this.limits = limits;
    this.readKeys = readKeys;
    this.needs = needs;
    this.waits = waits;
    this.interrupted = new Promise((_, reject) => (this.interrupt = reject));
    this.interrupted.catch(() => {});
  }

  /**
   * The name of this attempt. The name of the commit may differ, because it also says which database has decided.
   * @internal
   */
  get id(): TxId {
    return (this.naming ??= this.name(undefined)).id;
  }

  /**
   * The database that stores the commit decision if there are several participants, or undefined if the cluster's
   * ledger does.
   * @internal
   */
  get decider(): string | undefined {
    return (this.naming ??= this.name(undefined)).decider;
  }

  /**
   * The part of the transaction in a PostgreSQL database of this name.
   * @example
   * const { rows } = await tx.postgres("shop").query("SELECT * FROM orders WHERE id = $1 FOR UPDATE", [7]);
   */
  postgres(name: string): PostgresWork {
    return bareWork("pgPool", (sql, values) =>
      this.bareQuery(name, "postgres", sql, (branch) => branch.query(sql, values)),
    );
  }

  /**
   * The part of the transaction in a MariaDB or MySQL database of this name.
   * @example
   * await tx.mariadb("stock").query("UPDATE items SET amount = amount - 1 WHERE name = ?", ["lamp"]);
   */
  mariadb(name: string): MariaDbWork {
    return bareWork("mysqlPool", (sql, values) =>
      this.bareQuery(name, "mariadb", sql, (branch) => branch.query(sql, values)),
    );
  }

  /**
   * The part of the transaction at the service of this name.
   * @example
   * await tx.http("mail").add({ to: "ann", order: 7 });
   */
  http(name: string): HttpWork {
    return { add: async (work) => (await this.branch(name, "http")).add(work) };
  }

  /**
   * The part of the transaction in the key space of this name. It is either one of the cluster's own key spaces, or
   * another cluster's that is registered as a participant.
   * @example
   * const keys = tx.keyspace("etcd");
   */
  keyspace(name: string): KeyspaceWork {
    const known = this.spaces.get(name) ?? this.remoteSpaces.get(name);
    if (known !== undefined) return known;
    const work = new KeyspaceWork((range, signal) => this.readKeys(name, range, signal));
    if (this.isClosed) work.close();
    (this.participants.isKeyspace(name) ? this.remoteSpaces : this.spaces).set(name, work);
    return work;
  }

  /**
   * Calls `hook` once this transaction has committed, before `run` resolves. Hooks run in order, outside any transaction.
   * A hook runs at most once: not if this attempt aborts, if its outcome is `unknown`, or if the process dies first. Its
   * error does not make `run` reject; it goes to the `logger`.
   * @throws QuorateError `refused` if the transaction's work has ended
   * @example
   * tx.afterCommit(() => cache.delete("orders"));
   */
  afterCommit(hook: () => unknown): void {
    if (typeof hook !== "function") throw new TypeError("afterCommit needs a function");
    if (!this.isWorking) {
      throw new QuorateError("refused", "the transaction has ended: call afterCommit within run()");
    }
    this.hooks.push(hook);
  }

  /**
   * Names of the participants in which this transaction has a branch.
   * @internal
   */
  get names(): readonly string[] {
    return [...this.branches.keys()];
  }

  /**
   * The participants to blame for a timeout: those with a running query, or else all that have a branch.
   * @internal
   */
  get awaited(): readonly string[] {
    return this.queries.size > 0 ? [...this.queries.keys()] : this.names;
  }

  /**
   * Whether the transaction has read or written any key in a key space.
   * @internal
   */
  get hasKeys(): boolean {
    return [...this.spaces.values(), ...this.remoteSpaces.values()].some((work) => !work.isEmpty);
  }

  /**
   * Whether the work used a name that is neither a registered participant nor one of `keyspaces`.
   * @internal
   */
  hasUnknownName(keyspaces: readonly string[]): boolean {
    return this.missing.length > 0 || [...this.spaces.keys()].some((name) => !keyspaces.includes(name));
  }

  /**
   * Whether a name that was unknown when the work used it has been registered since.
   * @internal
   */
  get isOutdated(): boolean {
    const { missing, participants, spaces } = this;
    return (
      missing.some((name) => participants.has(name)) || [...spaces.keys()].some((name) => participants.isKeyspace(name))
    );
  }

  /**
   * Encodes the work in this cluster's key spaces for the commit request.
   * @internal
   */
  keyWork(): Readonly<Record<string, KeyWorkRequest>> {
    const works: [string, KeyWorkRequest][] = [];
    for (const [name, work] of this.spaces) if (!work.isEmpty) works.push([name, work.request]);
    return Object.fromEntries(works);
  }

  /**
   * Whether a temporary failure occurred. A retry may then succeed, even if the application caught the failure and
   * threw a different error.
   * @internal
   */
  get hasTemporaryFailure(): boolean {
    return (
      this.failedAt !== undefined || [...this.savepoints.values()].some((each) => each.reported instanceof Restart)
    );
  }

  /**
   * Whether the application's work may still send queries. The pools check this.
   * @internal
   */
  get isWorking(): boolean {
    return !this.hasReturned && !this.isClosed;
  }

  /**
   * Calls the application's work and awaits its result. The result may be an ORM's query, which starts only when it is
   * awaited. So the `await` must happen here, where the query still belongs to this transaction.
   * @internal
   */
  async perform<T>(work: (tx: DistributedTransaction) => Promise<T>): Promise<T> {
    let value: T;
    try {
      value = await work(this);
    } catch (error) {
      for (const savepoints of this.savepoints.values()) savepoints.checkLoss(error);
      throw error;
    }
    this.hasReturned = true;
    for (const savepoints of this.savepoints.values()) await savepoints.end();
    if (this.joinedFailure !== undefined) {
      const reason =
        "nothing was committed: a nested run has failed, and its error was caught; if the outer run should go on without it, use a transaction of your ORM or transactions.outside()";
      throw new QuorateError("aborted", reason, "never", this.joinedFailure);
    }
    if (this.joinedRuns === 0) return value;
    throw new QuorateError("aborted", "nothing was committed: await each nested run");
  }

  /**
   * Whether the run has `isolation: "serializable"`.
   * @internal
   */
  get isSerializable(): boolean {
    return this.limits.level !== undefined;
  }

  /**
   * Notes that a nested call of `run` has failed.
   * @internal
   */
  failJoinedRun(cause: unknown): void {
    this.joinedFailure ??= { cause };
    // After a timeout the nested work is still running, and only the end of the attempt stops it.
    if (cause instanceof TimeLimit) this.interrupt(cause);
  }

  /**
   * Interrupts the work with `errorOf(signal)` when `signal` aborts. Returns a function that stops listening.
   * @internal
   */
  interruptOn(signal: AbortSignal | undefined, errorOf: (signal: AbortSignal) => unknown): () => void {
    const interrupt = (): void => this.interrupt(errorOf(signal!));
    signal?.addEventListener("abort", interrupt);
    return () => signal?.removeEventListener("abort", interrupt);
  }

  /**
   * Cancels the statements that are running, so that the rollback need not wait for them.
   * @internal
   */
  cancelQueries(): void {
    for (const name of this.queries.keys()) this.cancelQuery(name).catch(() => {});
  }

  private async cancelQuery(name: string): Promise<void> {
    const [query, branch] = [this.queries.get(name), await this.branches.get(name)];
    if (branch === undefined || !isDatabaseBranch(branch)) return;
    for (const pauseMs of CANCEL_PAUSES_MS) {
      if (!this.queries.has(name)) return;
      await branch.cancel();
      await Promise.race([query, pause(pauseMs)]);
    }
  }

  /**
   * Returns the savepoints that the pools keep for this transaction in one database.
   * @internal
   */
  savepointsOf(database: PooledDatabase): Savepoints {
    const { name, type } = database;
    const known = this.savepoints.get(name);
    if (known !== undefined) return known;
    const savepoints = new Savepoints({
      database,
      needs: this.needs,
      isSerializable: this.isSerializable,
      direct: this.direct.get(name) ?? [],
      hasBegun: () => this.branches.has(name),
      execute: (sql) => this.execute(name, type, sql),
      renew: async (level) => {
        const vote = await this.query(name, type, (branch) => branch.vote());
        // Renew the branch in a separate `query` call, so that nothing is sent if the attempt was rolled back during
        // the vote.
        if (vote !== "written") await this.query(name, type, (branch) => branch.renew(level));
        return vote !== "written";
      },
    });
    this.savepoints.set(name, savepoints);
    return savepoints;
  }

  /** Runs a statement that the savepoint emulation (savepoints.ts) needs, and resolves to its rows. */
  private async execute(name: string, type: DatabaseType, sql: string): Promise<readonly Record<string, unknown>[]> {
    // If the branch has not begun, send the savepoint together with its beginning. A serializable transaction cannot do
    // that. It must first take its ticket, the lock that orders such transactions (see postgres-locks.ts), because a
    // rollback to the savepoint would release a lock that was taken after it.
    if (!this.branches.has(name) && !this.isClosed && !this.isSerializable && sql.startsWith("SAVEPOINT")) {
      this.branches.set(name, this.begin(name, type, sql));
      return this.query(name, type, () => Promise.resolve([]));
    }
    if (type === "postgres") return (await this.query(name, type, (branch) => branch.query(sql))).rows;
    return (await this.query(name, type, (branch) => branch.query<RowDataPacket[]>(sql)))[0];
  }

  /**
   * Ends the work phase, and begins the branches in remote key spaces.
   * @throws QuorateError `aborted` if a query is still running, because the commit would not notice its failure
   * @internal
   */
  endWork(): void {
    this.close();
    for (const [name, work] of this.remoteSpaces) {
      if (!work.isEmpty) this.branches.set(name, this.beginRemote(name, work.request));
    }
    const [name] = this.queries.keys();
    if (name === undefined) return;
    throw new QuorateError("aborted", `the work has returned before its query to ${name} has ended: await each query`);
  }

  /**
   * Rejects all further work in this transaction.
   * @internal
   */
  close(): void {
    this.isClosed = true;
    this.waits.stop();
    for (const work of this.spaces.values()) work.close();
    for (const work of this.remoteSpaces.values()) work.close();
  }

  /**
   * Sends a query once the earlier queries to this participant have finished. We queue queries ourselves because the
   * driver's queue would send them even after a rollback.
   * @internal
   */
  query<T extends OpenParticipant["type"], Result>(
    name: string,
    type: T,
    send: (branch: BranchOf<T>) => Promise<Result>,
  ): Promise<Result> {
    const inBranch = () =>
      this.branch(name, type).then((branch) => this.waits.statement(name, branch, () => send(branch)));
    const query = this.queries.get(name)?.then(inBranch, inBranch) ?? inBranch();
    this.queries.set(name, query);
    const onEnd = (): void => void (this.queries.get(name) === query && this.queries.delete(name));
    // These handlers run before the caller's, because they are registered first.
    query.then(onEnd, (error: unknown) => {
      if (isTemporary(error)) this.failedAt ??= name;
      onEnd();
    });
    return query;
  }

  /**
   * Sends a query that comes from `tx.postgres` or `tx.mariadb` rather than from a pool. The pools emulate an ORM's
   * transactions with savepoints, but this query belongs to none of them.
   */
  private bareQuery<T extends DatabaseType, Result>(
    name: string,
    type: T,
    sql: string | { readonly text: string } | { readonly sql: string },
    send: (branch: BranchOf<T>) => Promise<Result>,
  ): Promise<Result> {
    const query = () => this.query(name, type, send);
    const text = typeof sql === "string" ? sql : "text" in sql ? sql.text : sql.sql;
    const savepoints = this.savepoints.get(name);
    if (savepoints !== undefined) return savepoints.direct(text, query);
    if (this.direct.get(name)?.push(text) === undefined) this.direct.set(name, [text]);
    return query();
  }

  /**
   * Returns the transaction's branch at a participant. The first call begins the branch.
   * @internal
   */
  branch<T extends OpenParticipant["type"]>(name: string, type?: T): Promise<BranchOf<T>> {
    if (this.isClosed) return Promise.reject(ended());
    const known = this.branches.get(name) ?? this.begin(name, type);
    this.branches.set(name, known);
    // The cast is safe, because `begin` has checked the participant's type.
    return known as Promise<BranchOf<T>>;
  }

  private async beginRemote(name: string, work: KeyWorkRequest): Promise<Branch> {
    // The cast is safe, because `begin` checks the participant's type.
    const branch = (await this.begin(name, "keyspace")) as BranchOf<"keyspace">;
    branch.work = work;
    return branch;
  }

  /**
   * Begins a branch at a participant. If `type` is given, the participant must be of that type.
   * @internal
   */
  async begin(name: string, type?: OpenParticipant["type"], savepoint?: string): Promise<Branch> {
    const participant = await this.participants.get(name);
    if (participant === undefined) {
      this.missing = [...this.missing, name];
      throw new ParticipantError(name, `there is no participant ${name}: add its address to participants`);
    }
    if (type !== undefined && participant.type !== type) {
      throw new ParticipantError(name, `it is of type ${participant.type}, not ${type}: use tx.${participant.type}`);
    }
    const { id, decider } = (this.naming ??= this.name(name));
    const level = this.savepoints.get(name)?.level ?? this.needs.levels.get(name);
    const limits = { level, savepoint, ...this.limits };
    const begun = participant.begin(nameAt(name, id, decider), limits);
    const isDatabase = participant.type === "postgres" || participant.type === "mariadb";
    return isDatabase ? this.waits.connection(name, begun) : begun;
  }
}

/** @param deadlineMs - Milliseconds since 1970. */
export function newTxId(ledger: string, deadlineMs: number): TxId {
  return txIdOf({ ledger, deadlineMs: Math.ceil(deadlineMs) }, randomInt(36 ** 9).toString(36));
}
