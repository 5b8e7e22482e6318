/** One attempt at a transaction: its branches and its work in key spaces. */

import { randomInt } from "node:crypto";

import type { TxId } from "@quorate/commit";
import { nameAt, txIdOf } from "@quorate/commit/ledger";
import type { RowDataPacket } from "mysql2";

import type { Connections } from "../participants/directory.ts";
import type { MariaDbBranch } from "../participants/mariadb-branch.ts";
import type { OpenParticipant } from "../participants/open.ts";
import { type Branch, type BranchLimits, ParticipantError } from "../participants/participant.ts";
import type { PostgresBranch } from "../participants/postgres-branch.ts";
import { isTemporary } from "../participants/temporary.ts";
import { type Needs, Restart, Savepoints } from "../pools/savepoints.ts";
import type { DatabaseType } from "../pools/statements.ts";
import { bareWork } from "./bare-work.ts";
import { KeyspaceWork, type ReadKeys } from "./keyspace-work.ts";
import type { KeyWorkRequest } from "./ledger-client.ts";
import type { Waits } from "./waits.ts";

type BranchOf<T extends OpenParticipant["type"]> = Awaited<
  ReturnType<Extract<OpenParticipant, { type: T }>["begin"]>
>;

/** Work of a transaction in a PostgreSQL database; results are those of `pg`. */
export type PostgresWork = Pick<PostgresBranch, "query">;
/** Work of a transaction in a MariaDB database; results are those of `mysql2/promise`. */
export type MariaDbWork = Pick<MariaDbBranch, "query">;

export interface HttpWork {
  /**
   * Adds a JSON value that the service applies if the transaction commits. The value is sent with the prepare request.
   * @throws QuorateError `participant` if no HTTP participant has this name, or Error if the transaction has ended. The service
   *   has received nothing then.
   * @example
   * await tx.http("billing").add({ invoice: 7 });
   */
  add(work: unknown): Promise<void>;
}

interface Naming {
  readonly id: TxId;
  /** The database that decides; undefined for the ledger. */
  readonly decider: string | undefined;
}

export interface TransactionOptions {
  /** Names the transaction, once. `first`: the participant of its first branch. */
  readonly name: (first: string | undefined) => Naming;
  readonly participants: Connections;
  readonly limits: BranchLimits;
  readonly readKeys: ReadKeys;
  readonly needs: Needs;
  readonly waits: Waits;
}

export class Transaction {
  private readonly name: TransactionOptions["name"];
  private naming: Naming | undefined;
  private readonly participants: Connections;
  private readonly limits: BranchLimits;
  private readonly readKeys: ReadKeys;
  private readonly waits: Waits;
  /** For the client: the branches by participant. */
  readonly branches: Map<string, Promise<Branch>> = new Map();
  /** Work in key spaces of this cluster, and in those of others. */
  private readonly spaces = new Map<string, KeyspaceWork>();
  private readonly remoteSpaces = new Map<string, KeyspaceWork>();
  /** The last query to each participant, until it has ended. */
  private readonly queries = new Map<string, Promise<unknown>>();
  /** Participants that were not registered when the work used them. */
  private missing: readonly string[] = [];
  private isClosed = false;
  private readonly needs: Needs;
  /** The savepoints of the databases that the work has used through pools. */
  private readonly savepoints = new Map<string, Savepoints>();
  /**
   * For the client: the database at which a query has met a conflict or a lost connection.
   * @internal
   */
  failedAt: string | undefined;
  private hasReturned = false;

  /** @internal */
  constructor({ name, participants, limits, readKeys, needs, waits }: TransactionOptions) {
    this.name = name;
    this.participants = participants;
    this.limits = limits;
    this.readKeys = readKeys;
    this.needs = needs;
    this.waits = waits;
  }

  /** The name of this attempt. Only the name in the result of `run` leads to the outcome. */
  get id(): TxId {
    return (this.naming ??= this.name(undefined)).id;
  }

  /**
   * For the client: the database that decides if there are several; undefined for the ledger.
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
   * The part of the transaction in a key space of the cluster, or in one of another that is registered under this name.
   * @example
   * const keys = tx.keyspace("etcd");
   */
  keyspace(name: string): KeyspaceWork {
    const known = this.spaces.get(name) ?? this.remoteSpaces.get(name);
    if (known !== undefined) return known;
    const work = new KeyspaceWork((range) => this.readKeys(name, range));
    if (this.isClosed) work.close();
    (this.participants.isKeyspace(name) ? this.remoteSpaces : this.spaces).set(name, work);
    return work;
  }

  /** Participants with a branch. */
  get names(): readonly string[] {
    return [...this.branches.keys()];
  }

  /**
   * For the client: the participants with a running query, or else all with a branch.
   * @internal
   */
  get awaited(): readonly string[] {
    return this.queries.size > 0 ? [...this.queries.keys()] : this.names;
  }

  /** Whether it has read or written keys of a key space. */
  get hasKeys(): boolean {
    return [...this.spaces.values(), ...this.remoteSpaces.values()].some((work) => !work.isEmpty);
  }

  /**
   * For the client: whether the work has used a name that was neither registered nor one of these key spaces.
   * @internal
   */
  hasUnknownName(keyspaces: readonly string[]): boolean {
    return (
      this.missing.length > 0 || [...this.spaces.keys()].some((name) => !keyspaces.includes(name))
    );
  }

  /** For the client: whether such a name is registered by now. */
  get isOutdated(): boolean {
    const { missing, participants, spaces } = this;
    return (
      missing.some((name) => participants.has(name)) ||
      [...spaces.keys()].some((name) => participants.isKeyspace(name))
    );
  }

  /**
   * For the client: encodes the work in key spaces for the commit request.
   * @internal
   */
  keyWork(): Readonly<Record<string, KeyWorkRequest>> {
    const works: [string, KeyWorkRequest][] = [];
    for (const [name, work] of this.spaces) if (!work.isEmpty) works.push([name, work.request]);
    return Object.fromEntries(works);
  }

  /**
   * For the client: whether another attempt may succeed, whatever error the work has made of a failure.
   * @internal
   */
  get hasTemporaryFailure(): boolean {
    return (
      this.failedAt !== undefined ||
      [...this.savepoints.values()].some((each) => each.reported instanceof Restart)
    );
  }

  /**
   * For the pools: whether the work may still send queries.
   * @internal
   */
  get isWorking(): boolean {
    return !this.hasReturned && !this.isClosed;
  }

  /**
   * For the client: calls the work. Queries of ORMs start only when they are awaited, so that also happens here.
   * @internal
   */
  async perform<T>(work: (tx: Transaction) => Promise<T>): Promise<T> {
    const value = await work(this);
    this.hasReturned = true;
    for (const savepoints of this.savepoints.values()) await savepoints.end();
    return value;
  }

  /**
   * For the pools: the savepoints in a database.
   * @internal
   */
  savepointsOf(name: string, type: DatabaseType): Savepoints {
    const known = this.savepoints.get(name);
    if (known !== undefined) return known;
    const execute = async (sql: string) =>
      type === "postgres"
        ? (await this.query(name, type, (branch) => branch.query(sql))).rows
        : (await this.query(name, type, (branch) => branch.query<RowDataPacket[]>(sql)))[0];
    const savepoints = new Savepoints({ name, type, needs: this.needs, execute });
    this.savepoints.set(name, savepoints);
    return savepoints;
  }

  /**
   * For the client: ends the work. @throws Error if a query is running, since the commit would ignore its failure
   * @internal
   */
  endWork(): void {
    this.close();
    for (const [name, work] of this.remoteSpaces) {
      if (!work.isEmpty) this.branches.set(name, this.beginRemote(name, work.request));
    }
    const [name] = this.queries.keys();
    if (name === undefined) return;
    throw new Error(
      `the work has returned before its query to ${name} has ended: await each query`,
    );
  }

  /**
   * For the client: rejects further work.
   * @internal
   */
  close(): void {
    this.isClosed = true;
    this.waits.stop();
    for (const work of this.spaces.values()) work.close();
    for (const work of this.remoteSpaces.values()) work.close();
  }

  /**
   * For the pools: sends a query after the earlier ones have ended. The driver's own queue would send it even after a rollback.
   * @internal
   */
  async query<T extends OpenParticipant["type"], Result>(
    name: string,
    type: T,
    send: (branch: BranchOf<T>) => Promise<Result>,
  ): Promise<Result> {
    const ready = Promise.allSettled([this.branch(name, type), this.queries.get(name)]);
    const query = ready.then(async () => {
      const branch = await this.branch(name, type);
      return this.waits.statement(name, branch, () => send(branch));
    });
    this.queries.set(name, query);
    try {
      return await query;
    } catch (error) {
      if (isTemporary(error)) this.failedAt ??= name;
      throw error;
    } finally {
      if (this.queries.get(name) === query) this.queries.delete(name);
    }
  }

  /** Sends a query that is in none of the savepoints. */
  private bareQuery<T extends DatabaseType, Result>(
    name: string,
    type: T,
    sql: string | { readonly text: string } | { readonly sql: string },
    send: (branch: BranchOf<T>) => Promise<Result>,
  ): Promise<Result> {
    const query = () => this.query(name, type, send);
    const text = typeof sql === "string" ? sql : "text" in sql ? sql.text : sql.sql;
    return this.savepoints.get(name)?.query(undefined, text, query) ?? query();
  }

  /**
   * For the client: the branch at a participant, which begins with the first call.
   * @internal
   */
  branch<T extends OpenParticipant["type"]>(name: string, type?: T): Promise<BranchOf<T>> {
    if (this.isClosed) return Promise.reject(new Error("the transaction has ended"));
    const known = this.branches.get(name) ?? this.begin(name, type);
    this.branches.set(name, known);
    // `begin` has checked the type.
    return known as Promise<BranchOf<T>>;
  }

  private async beginRemote(name: string, work: KeyWorkRequest): Promise<Branch> {
    // `begin` checks the type.
    const branch = (await this.begin(name, "keyspace")) as BranchOf<"keyspace">;
    branch.work = work;
    return branch;
  }

  /**
   * For the client: begins a branch, of any type without `type`.
   * @internal
   */
  async begin(name: string, type?: OpenParticipant["type"]): Promise<Branch> {
    const participant = await this.participants.get(name);
    if (participant === undefined) {
      this.missing = [...this.missing, name];
      throw new ParticipantError(
        name,
        `there is no participant ${name}: add its address to participants`,
      );
    }
    if (type !== undefined && participant.type !== type) {
      throw new ParticipantError(
        name,
        `it is of type ${participant.type}, not ${type}: use tx.${participant.type}`,
      );
    }
    const { id, decider } = (this.naming ??= this.name(name));
    const limits = { level: this.needs.levels.get(name), ...this.limits };
    const begun = participant.begin(nameAt(name, id, decider), limits);
    const isDatabase = participant.type === "postgres" || participant.type === "mariadb";
    return isDatabase ? this.waits.connection(name, begun) : begun;
  }
}

/** @param deadlineMs - Milliseconds since 1970. */
export function newTxId(ledger: string, deadlineMs: number): TxId {
  return txIdOf({ ledger, deadlineMs: Math.ceil(deadlineMs) }, randomInt(36 ** 9).toString(36));
}
