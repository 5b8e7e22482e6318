/** One attempt at a transaction: its branches and its work in key spaces. */

import { randomInt } from "node:crypto";

import { QuorateError } from "@quorate/calls";
import type { TxId } from "@quorate/commit";
import { nameAt, txIdOf } from "@quorate/commit/ledger";

import type { Level } from "../participants/database-branch.ts";
import type { Connections } from "../participants/directory.ts";
import type { DatabaseType } from "../participants/keywords.ts";
import type { MariaDbBranch } from "../participants/mariadb-branch.ts";
import type { OpenParticipant } from "../participants/open.ts";
import { type Branch, type BranchLimits, ParticipantError } from "../participants/participant.ts";
import type { PostgresBranch } from "../participants/postgres-branch.ts";
import { isLockRefusal, isTemporary } from "../participants/temporary.ts";
import { type Hook, SharedBranch } from "../pools/shared-branch.ts";
import { ended } from "./aborted.ts";
import { bareWork } from "./bare-work.ts";
import { KeyspaceWork, type ReadKeys } from "./keyspace-work.ts";
import type { KeyWorkRequest } from "./ledger-client.ts";
import type { Contender } from "./contender.ts";
import { Waits } from "./waits.ts";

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
  /** The isolation levels that earlier attempts have found to be necessary, by participant. */
  readonly levels: Map<string, Level>;
  readonly contender: Contender;
  /** Stops waiting for the work, and fails the attempt. */
  readonly interrupt: (reason: unknown) => void;
}

/** What the function of `Transactions.run` receives. It reaches the participants within the transaction. */
export class DistributedTransaction {
  private readonly name: AttemptOptions["name"];
  private naming: Naming | undefined;
  private readonly participants: Connections;
  /** @internal */
  readonly limits: BranchLimits;
  private readonly readKeys: ReadKeys;
  /** @internal */
  readonly waits: Waits;
  /** @internal */
  readonly levels: Map<string, Level>;
  /**
   * The transaction's branches by participant name.
   * @internal
   */
  readonly branches: Map<string, Promise<Branch>> = new Map();
  /** Work in this cluster's key spaces. `remoteSpaces` has the work in other clusters' key spaces. */
  private readonly spaces = new Map<string, KeyspaceWork>();
  private readonly remoteSpaces = new Map<string, KeyspaceWork>();
  /** The participant names that the application's work has used although they were not registered. */
  private missing: readonly string[] = [];
  /** @internal */
  isClosed = false;
  /** The databases that the work has used. */
  private readonly databases = new Map<string, SharedBranch>();
  /**
   * The number of statements that the work has finished in all databases.
   * @internal
   */
  statements = 0;
  /**
   * The first participant that has raised a temporary error, such as a conflict or a lost connection. A retry may then
   * succeed, even if the application caught that error and threw a different one.
   * @internal
   */
  failedAt: string | undefined;
  private readonly idle = new Map<object, unknown[]>();
  private hasReturned = false;
  /**
   * The functions to call after the commit, in order.
   * @internal
   */
  readonly hooks: Hook[] = [];
  /**
   * Number of nested calls of `run` that are in progress.
   * @internal
   */
  joinedRuns = 0;
  /** The error of a nested call of `run`. It keeps this attempt from committing, even if the work catches it. */
  private joinedFailure: { readonly cause: unknown } | undefined;
  private readonly interrupt: AttemptOptions["interrupt"];

  /** @internal */
  constructor({ name, participants, limits, readKeys, levels, contender, interrupt }: AttemptOptions) {
    this.name = name;
    this.participants = participants;
    this.limits = limits;
    this.readKeys = readKeys;
    this.levels = levels;
    this.interrupt = interrupt;
    this.waits = new Waits(contender, interrupt);
  }

  /**
   * The name of this attempt, for `Transactions.visible`. The name of the commit may differ, because it also says which
   * database has decided.
   * @example
   * await boss.send("invoice", { order: 7, tx: tx.id });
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
    return bareWork("pgPool", async (sql, values) => {
      const { text, values: own } = typeof sql === "string" ? { text: sql, values } : sql;
      const shared = this.sharedBranch(name, "postgres");
      return await shared.direct(text, values ?? own, (branch: PostgresBranch) => branch.query(sql, values));
    });
  }

  /**
   * The part of the transaction in a MariaDB or MySQL database of this name.
   * @example
   * await tx.mariadb("stock").query("UPDATE items SET amount = amount - 1 WHERE name = ?", ["lamp"]);
   */
  mariadb(name: string): MariaDbWork {
    return bareWork("mysqlPool", async (sql, values) => {
      const text = typeof sql === "string" ? sql : sql.sql;
      return await this.sharedBranch(name, "mariadb").direct(text, [], (branch: MariaDbBranch) =>
        branch.query(sql, values),
      );
    });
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
    const work = new KeyspaceWork((range, signal) => this.noted(name, this.readKeys(name, range, signal)));
    if (this.isClosed) work.close();
    (this.participants.isKeyspace(name) ? this.remoteSpaces : this.spaces).set(name, work);
    return work;
  }

  /**
   * Calls `hook` once this transaction has committed, before `run` resolves. Hooks run in order, outside any transaction.
   * A hook runs at most once: not if this attempt aborts, if its outcome is `unknown`, or if the process dies first. Its
   * error does not make `run` reject; it goes to the `logger`. A hook that is registered within a transaction of your ORM is
   * dropped if that transaction rolls back.
   * @throws QuorateError `refused` if the transaction's work has ended
   * @example
   * tx.afterCommit(() => cache.delete("orders"));
   */
  afterCommit(hook: () => unknown): void {
    this.addHook(hook, true);
  }

  /** @internal */
  addHook(call: () => unknown, isRevocable: boolean): void {
    if (typeof call !== "function") throw new TypeError("afterCommit needs a function");
    if (!this.isWorking) {
      throw new QuorateError("refused", "the transaction has ended: call afterCommit within run()");
    }
    this.hooks.push({ call, isRevocable });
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
    const running = [...this.databases].flatMap(([name, { isRunning }]) => (isRunning ? name : []));
    return running.length > 0 ? running : this.names;
  }

  /**
   * Whether the transaction has read or written any key in a key space.
   * @internal
   */
  get hasKeys(): boolean {
    if (this.spaces.size + this.remoteSpaces.size === 0) return false;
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
    const value = await work(this);
    this.hasReturned = true;
    for (const database of this.databases.values()) {
      if (database.isRunning) await database.drain();
      database.checkEnded();
    }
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
  failJoinedRun(cause: unknown, isRunning: boolean): void {
    this.joinedFailure ??= { cause };
    // After a timeout or a cancellation the nested work is still running, and only the end of the attempt stops it.
    if (isRunning) this.interrupt(cause);
  }

  /**
   * Cancels the statements that are running, so that the rollback need not wait for them.
   * @internal
   */
  cancelQueries(): void {
    for (const database of this.databases.values()) database.cancel().catch(() => {});
  }

  /**
   * Returns the object through which the application's connections share this transaction's branch in a database.
   * @internal
   */
  sharedBranch(name: string, type: DatabaseType): SharedBranch {
    const known = this.databases.get(name) ?? new SharedBranch(this, name, type);
    if (known.type !== type) throw wrongType(name, known.type, type);
    this.databases.set(name, known);
    return known;
  }

  /**
   * Returns the virtual connections of a pool that this transaction has released. Their settings still hold, and the pool's
   * hooks need not run again. A `WeakMap` in the pool would keep each transaction alive until a full garbage collection.
   * @internal
   */
  idleIn<Connection>(pool: object): Connection[] {
    if (!this.idle.has(pool)) this.idle.set(pool, []);
    // The cast is safe because each pool has connections of one type.
    return this.idle.get(pool) as Connection[];
  }

  /**
   * Notes an error that a participant has raised, so that the run is retried if it is temporary. A statement that gave up
   * on a lock before our own limit has asked not to wait, and a retry would make it wait after all.
   * @internal
   */
  noteFailure(name: string, error: unknown, waitedMs: number): void {
    if (isTemporary(error) && (!isLockRefusal(error) || waitedMs >= this.limits.lockMs - 1)) this.failedAt ??= name;
  }

  /** @internal */
  checkOpen(): void {
    if (this.isClosed) throw ended();
  }

  /**
   * Ends the work phase, and begins the branches in remote key spaces.
   * @internal
   */
  endWork(): void {
    this.close();
    for (const [name, work] of this.remoteSpaces) {
      if (!work.isEmpty) this.branches.set(name, this.beginRemote(name, work.request));
    }
  }

  /**
   * Rejects all further work in this transaction.
   * @internal
   */
  close(): void {
    this.isClosed = true;
    this.waits.stop();
    for (const database of this.databases.values()) database.close();
    for (const work of this.spaces.values()) work.close();
    for (const work of this.remoteSpaces.values()) work.close();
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
  async begin(name: string, type?: OpenParticipant["type"]): Promise<Branch> {
    try {
      return await this.beginAt(await this.participants.get(name), name, type);
    } catch (error) {
      this.noteFailure(name, error, 0);
      throw error;
    }
  }

  private beginAt(
    participant: OpenParticipant | undefined,
    name: string,
    type?: OpenParticipant["type"],
  ): Promise<Branch> {
    if (participant === undefined) {
      this.missing = [...this.missing, name];
      throw new ParticipantError(name, `there is no participant ${name}: add its address to participants`);
    }
    if (type !== undefined && participant.type !== type) throw wrongType(name, participant.type, type);
    const { id, decider } = (this.naming ??= this.name(name));
    const begun = participant.begin(nameAt(name, id, decider), this.limits);
    const isDatabase = participant.type === "postgres" || participant.type === "mariadb";
    return isDatabase ? this.waits.connection(name, begun) : begun;
  }

  private noted<T>(name: string, call: Promise<T>): Promise<T> {
    call.catch((error: unknown) => this.noteFailure(name, error, 0));
    return call;
  }
}

function wrongType(name: string, actual: string, used: string): Error {
  return new ParticipantError(name, `it is of type ${actual}, not ${used}: use tx.${actual}`);
}

/** @param deadlineMs - Milliseconds since 1970. */
export function newTxId(ledger: string, deadlineMs: number): TxId {
  return txIdOf({ ledger, deadlineMs: Math.ceil(deadlineMs) }, randomInt(36 ** 9).toString(36));
}
