/**
 * One connection as the application sees it. It decides for each statement whether it joins the caller's
 * `Transactions.run` or goes directly to the database.
 *
 * After a `BEGIN`, all statements go to the same place as that `BEGIN` until its transaction ends. We cannot ask the
 * async context each time, because ORMs send some statements from another caller's context.
 */

import { unreachable } from "@quorate/kernel";

import type { DistributedTransaction } from "../client/transaction.ts";
import type { Transactions } from "../client/transactions.ts";
import { checkDriver, followSecret } from "../participants/open.ts";
import { ParticipantError } from "../participants/participant.ts";
import type { PasswordFunction } from "../participants/passwords.ts";
import { effectsOf } from "./effects.ts";
import { type PooledDatabase, Savepoint } from "./savepoints.ts";
import { Settings } from "./settings.ts";
import type { DatabaseType, Modes, Statement } from "./statements.ts";

/** The database that a pool connects to. */
export interface Database extends PooledDatabase {
  readonly transactions: Transactions;
  readonly url: string;
  readonly password: () => string | undefined;
  /** The participant's `secret`, if that is a function. */
  readonly newPassword: PasswordFunction | undefined;
  /** The pool's own address, without its password, if that differs from the participant's; see replicas.ts. */
  readonly replica?: string;
}

/** The command tag to return for a statement that we emulate instead of sending it to the database. */
export type Command = "BEGIN" | "SET" | "COMMIT" | "ROLLBACK";

const SCHEMES: Readonly<Record<DatabaseType, RegExp>> = { postgres: /^postgres(ql)?:/, mariadb: /^(mysql|mariadb):/ };
const LATE = "the transaction of this query has ended: await the query within run(), or use transactions.outside()";
const UNSUPPORTED =
  "within run(), a transaction must begin with BEGIN or START TRANSACTION in a query of its own, and without WITH CONSISTENT SNAPSHOT";

/**
 * Looks up a pool's database among the client's participants.
 * @throws TypeError unless `name` has an address of this database type, or ParticipantError if the driver is too old
 */
export function databaseOf(transactions: Transactions, name: string, type: DatabaseType): Database {
  if (typeof (transactions as Partial<Transactions> | undefined)?.addressOf !== "function") {
    throw new TypeError("the first argument must be a Transactions object");
  }
  const { url = "", secret = "", newPassword } = transactions.addressOf(name) ?? {};
  if (!SCHEMES[type].test(url)) {
    const example = `${name}: "${type === "postgres" ? type : "mysql"}://…"`;
    throw new TypeError(`${name}: its pool needs an address: new Transactions({ participants: { ${example} } })`);
  }
  checkDriver(name, type);
  return { transactions, name, type, url, password: followSecret(name, secret), newPassword };
}

/**
 * Builds the error for an option that is set on the pool but missing from the participant's URL. A transaction's
 * connections are configured only by that URL, so they would not get the option.
 * @param parameter - The URL parameter that sets the option.
 */
export function missingParameter({ name }: Database, parameter: string): TypeError {
  return new TypeError(`${name}: branches need the same options as the pool: add ?${parameter} to the address`);
}

export class Session {
  readonly settings: Settings = new Settings();
  private readonly database: Database;
  /** The transaction in which the connection was taken from its pool. */
  private readonly owner: DistributedTransaction | undefined;
  /**
   * The transaction that the application has begun on this connection inside `Transactions.run`. It is emulated as a
   * savepoint.
   */
  private open: { readonly tx: DistributedTransaction; readonly savepoint: Savepoint } | undefined;
  /** Modes from `SET TRANSACTION` for the next transaction. In MariaDB, that statement comes before `BEGIN`. */
  private nextModes: Modes = {};

  constructor(database: Database, owner?: DistributedTransaction) {
    this.database = database;
    this.owner = owner;
  }

  /**
   * Returns the transaction in which a statement must run, if any. If that transaction has already ended, it will
   * refuse the statement.
   * @param isInTransaction - Whether the connection has an open transaction outside `run`.
   */
  route(statement: Statement, isInTransaction: boolean): DistributedTransaction | undefined {
    if (this.open !== undefined) return this.open.tx;
    if (isInTransaction) return undefined;
    const tx = this.owner ?? this.database.transactions.current;
    if (statement.type !== "setting" || (tx !== undefined && statement.name === "ALL")) return tx;
    // Remember the setting for later queries. An ORM may open and configure a connection during one transaction, and
    // keep using it after that transaction has ended.
    this.settings.record(statement.name, statement.sql);
    return this.owner;
  }

  /**
   * Runs a statement in a branch, and emulates transaction control with savepoints.
   * @param send - Sends the statement unchanged.
   * @param values - The parameters of a statement for PostgreSQL.
   */
  async run<Result>(
    tx: DistributedTransaction,
    statement: Statement,
    send: () => Promise<Result>,
    values?: readonly unknown[],
  ): Promise<Result | Command> {
    const { name, type } = this.database;
    const savepoint = this.open?.savepoint;
    if (statement.type === "setting" && statement.name === "ALL") {
      throw new ParticipantError(name, "a branch cannot reset all settings: reset each by its name");
    }
    // Report success now, and send the setting together with the next query. A pool's hooks do not await their `SET`
    // statements, so nobody would handle an error here.
    if (statement.type === "setting" && savepoint === undefined) return "SET";
    if (!tx.isWorking && statement.type !== "rollback") throw new ParticipantError(name, LATE);
    const savepoints = tx.savepointsOf(this.database);
    switch (statement.type) {
      case "begin":
        if (savepoint === undefined) await this.begin(tx, statement.modes);
        return "BEGIN";
      case "modes":
        if (savepoint !== undefined) await savepoints.setModes(savepoint, statement.modes);
        else if (type === "mariadb") this.nextModes = { ...this.nextModes, ...statement.modes };
        return "SET";
      case "commit":
        this.open = undefined;
        return savepoint === undefined ? "COMMIT" : savepoints.commit(savepoint);
      case "rollback":
        await this.reset();
        return "ROLLBACK";
      case "setting":
      case "query":
        this.refuseWriteToReplica(statement.sql);
        if (savepoint !== undefined) return savepoints.query(savepoint, statement.sql, send, values);
        return savepoints.alone(this.settings, statement.sql, send, values);
      case "unsupported":
        throw new ParticipantError(name, UNSUPPORTED);
      default:
        return unreachable(statement);
    }
  }

  /** Rolls back the open savepoint, as when the connection is released or closed. */
  async reset(): Promise<void> {
    const { open, database } = this;
    this.open = undefined;
    await open?.tx.savepointsOf(database).rollback(open.savepoint);
  }

  /**
   * Refuses a write inside `run` through a pool that counts as a read replica's. The write would go to the participant,
   * although the pool's address may in fact lead to an unrelated database.
   */
  private refuseWriteToReplica(sql: string): void {
    const { name, replica } = this.database;
    if (replica === undefined || effectsOf(sql).written === undefined) return;
    throw new ParticipantError(
      name,
      `within run(), a pool for ${replica} cannot write, because that is not the participant's address, so it counts as a read replica: give the ORM the participant's address for its primary, or none`,
    );
  }

  private async begin(tx: DistributedTransaction, own: Modes): Promise<void> {
    const modes = { ...this.nextModes, ...own };
    this.nextModes = {};
    // Set `open` before awaiting, so that statements sent without waiting for `BEGIN` also belong to the savepoint.
    const open = (this.open = { tx, savepoint: new Savepoint(modes, this.settings) });
    try {
      await tx.savepointsOf(this.database).begin(open.savepoint);
    } catch (error) {
      if (this.open === open) this.open = undefined;
      throw error;
    }
  }
}
