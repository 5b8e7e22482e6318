/**
 * MariaDB or MySQL as a participant, which prepares through XA. All tables must use InnoDB. Two quirks of MariaDB shape
 * this code.
 *
 * While the session that prepared a branch is open, other sessions cannot end the branch: they are told that it does
 * not exist. So that error does not prove that the branch has ended. Only the list of prepared branches and the marker
 * row, which each branch inserts into our table `branches`, prove that.
 *
 * A closing session first releases its branch's name, then its user locks and its entry in the process list, and its
 * InnoDB transaction last. In between, `XA COMMIT` and `XA ROLLBACK` from other sessions answer OK but remove only the
 * name: the transaction stays prepared, and is no longer listed. We repeat a rollback that was lost this way. A lost
 * commit needs a restart of the server.
 */

import { randomUUID } from "node:crypto";
import type { Socket } from "node:net";

import type { Outcome, TxId } from "@quorate/commit";
import { ANSWER_MS, branchId, type Marker, txOfBranch } from "@quorate/commit/ledger";
import { messageOf } from "@quorate/kernel";
import { createPool, type Pool, type PoolConnection, type RowDataPacket } from "mysql2/promise";

import { within } from "../time.ts";
import { beginOwn, type Database } from "./database-branch.ts";
import { checkIdentity, otherPool } from "./identity.ts";
import { Link } from "./link.ts";
import { endOf, MariaDbBranch, type MariaDbSession, seconds, WITNESS, xid } from "./mariadb-branch.ts";
import { cancelInMariaDb } from "./mariadb-cancel.ts";
import { MariaDbWaits } from "./mariadb-locks.ts";
import { OldMarkers } from "./old-markers.ts";
import {
  type BranchLimits,
  codeOf,
  destroyAfter,
  hasCause,
  NO_TABLE,
  type Participant,
  ParticipantError,
  type ParticipantOptions,
  QUERY_MS,
  withPassword,
} from "./participant.ts";
import { useMysqlPassword } from "./passwords.ts";
import { MARIADB_VARIABLES, mariaDbRisks } from "./risks.ts";
import { mariaDbSchema, needsUpgrade, schemaError, schemaStatements, statementsFor } from "./schema.ts";

/**
 * Finds a table that does not use InnoDB. The columns have aliases because MySQL would otherwise return their names in
 * capitals.
 */
const OTHER_ENGINES = `SELECT table_name AS name, engine AS engine FROM information_schema.tables
  WHERE table_schema = database() AND table_type = 'BASE TABLE' AND engine <> 'InnoDB' LIMIT 1`;
/** Reads both settings that make a server read-only, because the readers of an Aurora cluster set only the second. */
const READ_ONLY = "SELECT @@global.read_only AS server, @@global.innodb_read_only AS engine";
/**
 * A `SELECT` that waits at most 2 s for a table lock. Without a limit, recovery could deadlock: its read may queue
 * behind an `ALTER TABLE` or `OPTIMIZE TABLE` that waits for recovery to end prepared branches. The first SQL comment
 * sets the limit in MariaDB, the second in MySQL.
 */
const LIMITED_SELECT = "/*M! SET STATEMENT lock_wait_timeout = 2 FOR */ SELECT /*+ SET_VAR(lock_wait_timeout = 2) */";
const CONNECT_MS = 5000;
const DENIED = ["ER_DBACCESS_DENIED_ERROR", "ER_TABLEACCESS_DENIED_ERROR"];

/**
 * Driver options that allow sending the password itself instead of a hash. MySQL requires that for the first login
 * after each restart.
 */
const FULL_LOGIN = ["ssl", "serverPublicKey", "allowPublicKeyRetrieval", "socketPath"];
const NO_FULL_LOGIN =
  'after each restart MySQL accepts this user only with TLS or with the public key of the server: add ?ssl={"verifyIdentity":true} to the address, or ?allowPublicKeyRetrieval=true in a trusted network';

/** Remedies by the driver's error code. */
const REMEDIES: Readonly<Record<string, string>> = {
  ER_ACCESS_DENIED_ERROR: "the password is wrong, or the user may not connect",
  ER_DBACCESS_DENIED_ERROR: "the user may not use the database: grant it",
  ER_BAD_DB_ERROR: "the database does not exist: create it",
  ER_NO_SUCH_TABLE: "a table of Quorate is missing: check the address, or run quorate schema transactions",
  ER_OPTION_PREVENTS_STATEMENT: "the server is read-only; recovery will end the branch once it is writable",
  ER_XAER_DUPID: "the name of the transaction is already in use",
  PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED: NO_FULL_LOGIN,
};

/** With `isBound`, the values are strings that must stay out of the text, and become parameters on the server. */
type Statement = readonly [text: string, values?: readonly unknown[], isBound?: boolean];

interface IdentityRow extends RowDataPacket {
  readonly identity: string;
}

/** A row of `XA RECOVER`. */
interface PreparedRow extends RowDataPacket {
  /** Both parts of the branch's XA name, concatenated. */
  readonly data: Buffer;
  /** Length of the first part of the name in `data`. */
  readonly gtrid_length: number;
}

export class MariaDbParticipant implements Participant, Database {
  readonly type = "mariadb";
  /** The quoted name of the database that holds our tables. */
  readonly schema: string;
  /** The table of marker rows. */
  private readonly branches: string;
  private readonly identityQuery: string;
  readonly name: string;
  readonly waits: MariaDbWaits = new MariaDbWaits((...texts) => this.query(texts.map((text) => [text])));
  private readonly hasPassword: boolean;
  private readonly url: URL;
  private readonly identity: string | undefined;
  /** The sockets of our own connections that have been verified to lead to the checked database. */
  private readonly identified = new WeakSet<object>();
  /** The sessions that may run branches. */
  private readonly admitted = new WeakMap<object, MariaDbSession>();
  private readonly oldMarkers: OldMarkers;
  private readonly onListed: ParticipantOptions["onListed"];
  private readonly queryMs: number;
  private readonly pool: Pool;
  private readonly cancelSession: (sessionLock: string) => Promise<void>;
  /**
   * The open sockets, kept so that `destroy` can close them. The driver only half-closes a socket and then waits for
   * the server.
   */
  private readonly sockets = new Set<Socket>();
  /** Whether the storage engines of the tables were checked. */
  private isChecked = false;

  constructor(options: ParticipantOptions) {
    const { name, url, password, connections, queryMs = QUERY_MS } = options;
    this.name = name;
    this.identity = options.identity;
    this.queryMs = queryMs;
    this.onListed = options.onListed;
    this.cancelSession = (sessionLock) => cancelInMariaDb(options, sessionLock);
    this.url = new URL(withPassword(url, password));
    this.hasPassword = this.url.password !== "" || options.newPassword !== undefined;
    this.schema = mariaDbSchema(name, url);
    this.branches = `${this.schema}.branches`;
    this.oldMarkers = new OldMarkers(name, {
      name: this.branches,
      literal: (text) => this.pool.escape(text),
      rows: (text) => this.rows(text),
      remove: (branches) => this.remove("branches", "branch", branches),
    });
    this.identityQuery = `SELECT concat(id, '@', database()) AS identity FROM ${this.schema}.identity`;
    this.pool = createPool({
      uri: this.url.href,
      connectionLimit: connections,
      connectTimeout: CONNECT_MS,
      // With tracing on, the driver would capture a stack trace for every query, even a successful one.
      trace: false,
    });
    this.pool.pool.on("connection", (connection) => {
      const socket = socketOf(connection);
      this.sockets.add(socket.once("close", () => this.sockets.delete(socket)));
    });
    useMysqlPassword(this.pool.pool, options.newPassword);
    if (password === undefined) return;
    // The driver accepts no function for the password, so a getter supplies the current one. The cast is needed because
    // the driver's types omit `connectionConfig`.
    const { connectionConfig } = this.pool.pool.config as { readonly connectionConfig: object };
    Object.defineProperty(connectionConfig, "password", { get: () => options.password });
  }

  async check(): Promise<string> {
    await this.checkEngines();
    await this.checkLogin();
    await this.preparedBranches();
    try {
      return await this.checkTables();
    } catch (error) {
      throw hasCause(error, ...DENIED) ? schemaError(this.name, this.url.href, error) : error;
    }
  }

  /** Creates or upgrades our tables, checks that marker rows can be written, and returns the identity. */
  private async checkTables(): Promise<string> {
    const { schema, branches } = this;
    const probe = `INSERT INTO ${branches} (branch, state)
      SELECT id, tx FROM ${schema}.identity, ${schema}.keys WHERE false`;
    // Look before creating, because `IF NOT EXISTS` needs the privilege to create tables even if they exist.
    if (needsUpgrade(this.name, schema, await this.version())) await this.execute(schemaStatements(this.url.href));
    await this.rows(probe);
    const read = async () => (await this.rows<IdentityRow>(this.identityQuery))[0]?.identity;
    if ((await read()) === undefined) {
      await this.rows(`INSERT IGNORE INTO ${schema}.identity (id) VALUES (?)`, [randomUUID()]);
    }
    return (await read())!;
  }

  /** Returns the version of our tables, or 0 if there are none or they have no version yet. */
  private async version(): Promise<number> {
    const [found] = await this.rows(`SELECT max(version) AS version FROM ${this.schema}.versions`).catch(
      (error: unknown) => (hasCause(error, ...NO_TABLE) ? [] : Promise.reject(error)),
    );
    return Number(found?.["version"] ?? 0);
  }

  /** Runs the statements of schema.ts. They cannot check the tables' version themselves, as those for PostgreSQL do. */
  async execute(statements: readonly string[]): Promise<void> {
    for (const statement of statementsFor(this.name, this.schema, await this.version(), statements))
      await this.rows(statement);
  }

  async inDoubt(): Promise<readonly TxId[]> {
    // An XA name has two parts: the transaction, then the participant.
    const branches = (await this.preparedBranches()).map(({ data, gtrid_length: length }) => {
      const name = data.toString("latin1");
      return branchId(name.slice(0, length), name.slice(length));
    });
    this.onListed?.(branches);
    return branches.flatMap((branch) => txOfBranch(branch, this.name) ?? []);
  }

  async checkPrimary(): Promise<void> {
    if (!isReadOnly(await this.rows(READ_ONLY))) return;
    const reason = "the server is read-only and lacks commits: the address must lead to the primary";
    throw new ParticipantError(this.name, reason);
  }

  committed(txs: readonly TxId[]): Promise<ReadonlySet<TxId>> {
    return this.withMarkers(txs, "quickRows");
  }

  /**
   * Works like {@link committed}, but takes only one round trip, because a run waits for it while it holds locks. If
   * the server's default isolation level is `READ UNCOMMITTED`, the result may include branches that are only prepared.
   */
  committedQuickly(txs: readonly TxId[]): Promise<ReadonlySet<TxId>> {
    return this.withMarkers(txs, "plainRows");
  }

  private async withMarkers(txs: readonly TxId[], read: "quickRows" | "plainRows"): Promise<ReadonlySet<TxId>> {
    if (txs.length === 0) return new Set();
    const rows = await this[read]<{ branch: string } & RowDataPacket>(
      `${LIMITED_SELECT} branch FROM ${this.branches} WHERE branch IN (?) AND state <> 'refused'`,
      [txs.map((tx) => branchId(tx, this.name))],
    );
    return new Set(rows.map(({ branch }) => branch.slice(0, -this.name.length - 1)));
  }

  async settle(tx: TxId, outcome: Outcome): Promise<void> {
    let wasEmpty = false;
    try {
      await this.query([[`${endOf(outcome)} ${xid(tx, this.name)}`]]);
    } catch (error) {
      if (hasCause(error, "ER_XAER_NOTA")) return;
      wasEmpty = outcome === "aborted" && hasCause(error, "ER_XA_RBROLLBACK");
      if (!wasEmpty) throw error;
    }
    if (outcome === "aborted") await this.verifyRollback(tx, wasEmpty);
  }

  /**
   * Checks whether MariaDB has lost a rollback. In that case `XA RECOVER` no longer lists the branch, but InnoDB still
   * holds its prepared transaction. To repair that, we prepare an empty branch of the same name. Recovery then finds
   * the empty branch and rolls it back, which also ends the old transaction.
   *
   * The trick does not work for a lost commit, because `XA COMMIT` of an empty branch is a rollback.
   * @param wasEmpty - Whether the rollback just sent was for such an empty branch.
   * @throws ParticipantError if the rollback was lost
   */
  private async verifyRollback(tx: TxId, wasEmpty: boolean): Promise<void> {
    if ((await this.rows("SELECT 1 FROM DUAL WHERE version() LIKE '%MariaDB%'")).length === 0) return;
    const markers = await this.query([
      ["SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED"],
      // Do not wait for locks. The read could queue behind a table lock that itself waits for recovery to end branches.
      [
        `SET STATEMENT lock_wait_timeout = 0 FOR
        SELECT branch FROM ${this.branches} WHERE branch = ? AND state = 'follows'`,
        [branchId(tx, this.name)],
      ],
    ]).catch(() => undefined);
    // If the branch's uncommitted marker row is gone, the rollback has worked. If we could not read the table, assume
    // that the rollback was lost, unless we have already repeated it once.
    if (markers === undefined ? wasEmpty : markers.length === 0) return;
    const name = xid(tx, this.name);
    await this.query([[`XA START ${name}`], [`XA END ${name}`], [`XA PREPARE ${name}`]]);
    if (markers === undefined) return;
    const reason = "the server answered OK and rolled back nothing; recovery repeats the rollback";
    throw new ParticipantError(this.name, reason);
  }

  /** Returns up to 100 transactions in which a statement such as `TRUNCATE` has committed this database's part. */
  async earlyCommits(): Promise<readonly TxId[]> {
    const text = `${LIMITED_SELECT} branch FROM ${this.branches} WHERE branch LIKE ? ORDER BY branch DESC LIMIT 100`;
    const rows = await this.quickRows(text, [`${WITNESS}%.${this.name}`]);
    return rows.map((row) => String(row["branch"]).slice(WITNESS.length));
  }

  /** Takes a transaction off the list of {@link earlyCommits}. */
  forgetEarlyCommit(tx: TxId): Promise<void> {
    return this.remove("branches", "branch", [WITNESS + tx]);
  }

  markers(olderThanMs: number): Promise<readonly TxId[]> {
    return this.oldMarkers.oldestFollowing(olderThanMs);
  }

  async latestMarkers(ledger: string, count: number): Promise<readonly Marker[]> {
    const rows = await this.rows<{ branch: string; state: string } & RowDataPacket>(
      `${LIMITED_SELECT} branch, state FROM ${this.branches}
        WHERE branch LIKE ? AND state <> 'refused' ORDER BY branch DESC LIMIT ${count}`,
      [`q.${ledger}.%`],
    );
    return rows.flatMap(({ branch, state }) => {
      const tx = txOfBranch(branch, this.name);
      return tx === undefined ? [] : [{ tx, isDecision: state === "decides" }];
    });
  }

  forget(txs: readonly TxId[], ageMs: number): Promise<void> {
    return this.oldMarkers.forget(txs, ageMs);
  }

  /**
   * Deletes rows from one of our tables by their primary key, if they meet a condition. It deletes them one at a time,
   * because a single `DELETE` might scan the whole table. That locks every row that it examines, so it would wait for
   * the rows of prepared branches.
   */
  async remove(table: string, column: string, values: readonly string[], condition: string = "true"): Promise<void> {
    const text = `DELETE FROM ${this.schema}.${table} WHERE ${column} = ? AND ${condition}`;
    const deletions = values.map((value): Statement => [text, [value], true]);
    // If the connection hangs, the server would keep the locks for hours, and later removals would wait for them.
    const limit: Statement = [`SET SESSION wait_timeout = ${seconds(this.queryMs)}`];
    await this.query([limit, ["BEGIN"], ...deletions, ["COMMIT"]]);
  }

  /** Returns the transaction that has committed with an idempotency key of this digest, if any. */
  async keyOwner(digest: string): Promise<TxId | undefined> {
    const [row] = await this.query([[`SELECT tx FROM ${this.schema}.keys WHERE digest = ?`, [digest], true]]);
    return row && String(row["tx"]);
  }

  async decide(tx: TxId): Promise<Outcome> {
    const branch = branchId(tx, this.name);
    // Insert a `refused` marker row, so that the branch can no longer commit. If it is committing right now, the insert
    // waits for it and is then ignored. The second, random row makes the statement write even then, so that it always
    // waits for a replica's acknowledgement.
    const refuse = `INSERT IGNORE INTO ${this.branches} (branch, state)
      VALUES (?, 'refused'), (?, 'refused')`;
    await this.rows(refuse, [branch, `${tx}.${randomUUID()}`]);
    const [row] = await this.rows<{ state: string } & RowDataPacket>(
      `SELECT state FROM ${this.branches} WHERE branch = ?`,
      [branch],
    );
    if (row !== undefined) return row.state === "refused" ? "aborted" : "committed";
    const reason = `the marker row of ${tx} is missing after its insertion: the address must lead to the primary only`;
    throw new ParticipantError(this.name, reason);
  }

  async isRefused(tx: TxId): Promise<boolean> {
    const text = `${LIMITED_SELECT} branch FROM ${this.branches} WHERE branch = ? AND state = 'refused'`;
    return (await this.quickRows(text, [branchId(tx, this.name)])).length > 0;
  }

  async isClaimed(tx: TxId): Promise<boolean> {
    return (await this.quickRows("SELECT 1 FROM DUAL WHERE IS_USED_LOCK(?) IS NOT NULL", [tx])).length > 0;
  }

  close(): Promise<void> {
    return this.pool.end();
  }

  destroy(): void {
    for (const socket of this.sockets) socket.destroy();
    // A connection that is still logging in is only in the driver's own list, which its types omit.
    const { _allConnections: all } = this.pool.pool as { readonly _allConnections?: { toArray(): object[] } };
    for (const connection of all?.toArray() ?? []) socketOf(connection).destroy();
  }

  async admit(link: Link, limitMs: number): Promise<void> {
    if (link.driver === "pg") throw otherPool(this.name);
    if (!this.isChecked) await this.checkEngines();
    if (this.admitted.has(link.session)) return;
    this.admitted.set(link.session, await within(performance.now() + limitMs, this.describe(link)));
  }

  branchOn(link: Link, tx: TxId, limits: BranchLimits): MariaDbBranch {
    const { name: participant, schema, cancelSession, waits } = this;
    const [session, explain] = [this.admitted.get(link.session)!, (error: unknown) => this.explain(error)];
    const hasRow = async (branch: string) =>
      (await this.quickRows(`${LIMITED_SELECT} 1 FROM ${this.branches} WHERE branch = ?`, [branch])).length > 0;
    const onOtherEngine = (): void => void (this.isChecked = false);
    const options = { link, tx, participant, schema, limits, explain, cancelSession, hasRow, waits, onOtherEngine };
    const hasOtherEngine = async () => (await this.findOtherEngine()) !== undefined;
    return new MariaDbBranch({ ...options, hasOtherEngine, ...session });
  }

  /** Begins a branch on a connection of our own. @throws ParticipantError */
  async begin(tx: TxId, limits: BranchLimits): Promise<MariaDbBranch> {
    try {
      // This check needs a connection too, and the branch may take the last one.
      if (!this.isChecked) await this.checkEngines();
      return await beginOwn(this, new Link((await this.connect()).connection), tx, limits);
    } catch (error) {
      throw this.explain(error);
    }
  }

  /** @throws ParticipantError if the connection leads to another database */
  private async describe(link: Link): Promise<MariaDbSession> {
    const { name, identity } = this;
    const [row = []] = await link
      .rows(`SELECT (${this.identityQuery}), version(), database(), @@autocommit, @@innodb_rollback_on_timeout`)
      .catch((error: unknown) => (hasCause(error, ...NO_TABLE) ? [] : Promise.reject(error)));
    const [found, version = "", database = "", autocommit, onTimeout] = row;
    if (identity !== undefined && found !== identity) {
      // The pool is not to blame if the database at our own address was replaced too.
      checkIdentity({ name, identity }, (await this.rows<IdentityRow>(this.identityQuery))[0]?.identity);
      throw otherPool(name);
    }
    const variables = new Map((await link.rows(MARIADB_VARIABLES)).map(([key = "", value = ""]) => [key, value]));
    const isOn = (variable: string): boolean => variables.get(variable) === "ON";
    if (autocommit === "0") await link.send("COMMIT");
    return {
      isMariaDb: version.includes("MariaDB"),
      checksSnapshots: isOn("innodb_snapshot_isolation"),
      rollsBackOnTimeout: onTimeout === "1",
      // Galera has no XA transactions.
      decidesInXa: !isOn("log_bin") && !isOn("wsrep_on"),
      database,
      risks: mariaDbRisks(variables),
    };
  }

  /**
   * Takes a connection from the pool. On first use, verifies that it leads to the checked database.
   * @throws the driver's error, or ParticipantError if the connection leads to another database
   */
  private async connect(): Promise<PoolConnection> {
    const { name, identity, identified } = this;
    const connection = await this.pool.getConnection();
    const socket = socketOf(connection.connection);
    if (identity === undefined || identified.has(socket)) return connection;
    const timer = destroyAfter(socket, CONNECT_MS);
    try {
      const [rows] = await connection.query<IdentityRow[]>(this.identityQuery);
      checkIdentity({ name, identity }, rows[0]?.identity);
      identified.add(socket);
      return connection;
    } catch (error) {
      connection.destroy();
      if (hasCause(error, ...NO_TABLE)) checkIdentity({ name, identity }, undefined);
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  /**
   * Refuses a database with tables that do not use InnoDB. Other engines accept XA statements, but lose the locks or
   * some rows of prepared transactions.
   */
  private async checkEngines(): Promise<void> {
    const other = await this.findOtherEngine();
    if (other === undefined) return;
    const reason = `the table ${other.name} is a table of ${other.engine}, and only InnoDB keeps the locks and the rows of prepared transactions: convert it, or move it to another database`;
    throw new ParticipantError(this.name, reason);
  }

  /** Returns a table that does not use InnoDB. If there is one, later branches check again, and are refused. */
  private async findOtherEngine(): Promise<Readonly<Record<"name" | "engine", string>> | undefined> {
    const [other] = await this.rows<{ name: string; engine: string } & RowDataPacket>(OTHER_ENGINES);
    this.isChecked = other === undefined;
    return other;
  }

  /**
   * Refuses an address that would stop working when MySQL restarts. After a restart, MySQL needs the password itself
   * instead of a hash, and the driver sends that only with certain options. Without them, recovery could not log in
   * after a crash of the server.
   */
  private async checkLogin(): Promise<void> {
    const { searchParams } = this.url;
    const isSet = (option: string): boolean => (searchParams.get(option) ?? "false") !== "false";
    if (!this.hasPassword || FULL_LOGIN.some(isSet)) return;
    const [user = {}] = await this.rows("SHOW CREATE USER CURRENT_USER()");
    if (!Object.values(user).join().includes("caching_sha2_password")) return;
    throw new ParticipantError(this.name, NO_FULL_LOGIN);
  }

  /** Lists the prepared branches of the whole server, not only of this database. */
  private async preparedBranches(): Promise<readonly PreparedRow[]> {
    try {
      return await this.plainRows<PreparedRow>("XA RECOVER", []);
    } catch (error) {
      // If the user lacks the privilege for `XA RECOVER`, MySQL reports that with this misleading error code.
      if (!hasCause(error, "ER_XAER_RMERR")) throw error;
      const reason = `the user may not list prepared branches: GRANT XA_RECOVER_ADMIN ON *.* TO ${this.url.username}, which quorate schema transactions --grant includes`;
      throw new ParticipantError(this.name, reason, error);
    }
  }

  /** Runs a statement as a transaction of its own. */
  rows<Row extends RowDataPacket>(text: string, values: readonly unknown[] = []): Promise<readonly Row[]> {
    return this.query<Row>([[text, values]]);
  }

  /**
   * Runs one of recovery's reads. A long timeout would keep recovery waiting after a server that had vanished is back.
   */
  private quickRows<Row extends RowDataPacket>(text: string, values: readonly unknown[]): Promise<readonly Row[]> {
    return this.query<Row>([[text, values]], Math.min(this.queryMs, ANSWER_MS));
  }

  /**
   * Runs a read with the session's default settings, so that its result arrives after one round trip. The check for a
   * replica, which {@link query} explains, follows in the background.
   * @throws ParticipantError, whose cause is the driver's error
   */
  private async plainRows<Row extends RowDataPacket>(
    text: string,
    values: readonly unknown[],
  ): Promise<readonly Row[]> {
    const connection = await this.connect().catch((error: unknown) => Promise.reject(this.explain(error)));
    const timer = destroyAfter(socketOf(connection.connection), ANSWER_MS);
    const rows = connection.query<Row[]>(text, [...values]);
    void rows
      .then(() => connection.query<RowDataPacket[]>(READ_ONLY))
      .finally(() => clearTimeout(timer))
      .then(
        ([mode]) => (isReadOnly(mode) ? connection.destroy() : giveBack(connection, ANSWER_MS)),
        () => connection.destroy(),
      );
    return (await rows.catch((error: unknown) => Promise.reject(this.explain(error))))[0];
  }

  /**
   * Runs statements with autocommit, whatever the server's defaults are, and returns the rows of the last one.
   * @param limitMs - Time for each statement, after which the connection is destroyed.
   * @throws ParticipantError, whose cause is the driver's error
   */
  private async query<Row extends RowDataPacket>(
    statements: readonly Statement[],
    limitMs: number = this.queryMs,
  ): Promise<readonly Row[]> {
    const connection = await this.connect().catch((error: unknown) => Promise.reject(this.explain(error)));
    const timer = destroyAfter(socketOf(connection.connection), limitMs);
    try {
      await connection.query("SET SESSION autocommit = 1");
      // Set the isolation level, because under READ UNCOMMITTED the marker rows of prepared branches would be visible.
      await connection.query("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ");
      const [mode] = await connection.query<RowDataPacket[]>(READ_ONLY);
      let rows: Row[] = [];
      for (const [text, values = [], isBound] of statements) {
        [rows] = await (isBound
          ? connection.execute<Row[]>(text, values.map(String))
          : connection.query<Row[]>(text, [...values]));
        timer.refresh();
      }
      // Do not reuse a connection to a read-only server, which is a replica. Recovery's reads would keep succeeding
      // there, so it would never reconnect, even after the address leads to the primary again.
      if (isReadOnly(mode)) connection.destroy();
      else void giveBack(connection, limitMs);
      return rows;
    } catch (error) {
      // Drop the connection, because the server may be a former primary and a new connection may reach its successor.
      connection.destroy();
      throw this.explain(error);
    } finally {
      clearTimeout(timer);
    }
  }

  private explain(error: unknown): ParticipantError {
    if (error instanceof ParticipantError) return error;
    const remedy = REMEDIES[codeOf(error)];
    const reason = messageOf(error);
    const text = remedy === undefined ? reason : `${remedy} (${reason})`;
    return new ParticipantError(this.name, text, error);
  }
}

/** @param rows - The result of {@link READ_ONLY}. */
function isReadOnly([row]: readonly RowDataPacket[]): boolean {
  return ["server", "engine"].some((setting) => !["0", "OFF"].includes(String(row?.[setting])));
}

/** Resets one of our own sessions, and returns its connection to the pool. The pool's own reset has no time limit. */
async function giveBack(connection: PoolConnection, limitMs: number): Promise<void> {
  const timer = destroyAfter(socketOf(connection.connection), limitMs);
  await connection.reset().then(
    () => connection.release(),
    () => connection.destroy(),
  );
  clearTimeout(timer);
}

function socketOf(connection: object): Socket {
  // The driver's type declarations omit `stream`.
  return (connection as { readonly stream: Socket }).stream;
}
