/**
 * PostgreSQL as a participant, through prepared transactions. If those are turned off, it can still be the last
 * database, which decides.
 *
 * Each branch inserts a marker row into `quorate_tx.branches` as part of its own transaction. So the row is visible if
 * and only if the branch has committed, even if an administrator ended it. In the deciding database, the row is the
 * commit decision.
 */

import { randomUUID } from "node:crypto";

import type { Outcome, TxId } from "@quorate/commit";
import { ANSWER_MS, branchId, type Marker, txOfBranch } from "@quorate/commit/ledger";
import { messageOf } from "@quorate/kernel";
import { firstUseStatement, serversAt } from "@quorate/postgres";
import pg from "pg";

import { within } from "../time.ts";
import { beginOwn, type Database, type WaitReader } from "./database-branch.ts";
import { checkIdentity, otherPool } from "./identity.ts";
import { Link } from "./link.ts";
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
import { usePgPassword } from "./passwords.ts";
import {
  endOf,
  obstacleToPrepare,
  PostgresBranch,
  type PostgresSession,
  PREPARED_OFF,
  resultWithin,
} from "./postgres-branch.ts";
import { AS_LOGIN, claimKey, postgresWaits } from "./postgres-locks.ts";
import { postgresRequest, type Statement } from "./postgres-request.ts";
import { lostCommits } from "./risks.ts";
import { POSTGRES_SCHEMA, schemaError, TRANSACTION_TABLES } from "./schema.ts";
import { lacksPreparedSlot } from "./temporary.ts";

/**
 * Reads the database's identity. A standby has the same system identifier and database OID as its primary, whereas a
 * database created from a dump or a template does not.
 */
const IDENTITY = `SELECT id || '@' || system_identifier || '.' || pg_database.oid AS identity
  FROM quorate_tx.identity, pg_control_system(), pg_database WHERE datname = current_database()`;
/**
 * Lists the prepared transactions. It also asks whether the server is a standby, because a standby lists none even
 * though it has them.
 */
const PREPARED = `SELECT pg_is_in_recovery() AS standby,
  array(SELECT gid FROM pg_prepared_xacts WHERE database = current_database()) AS gids`;
/** Tests the permission to write marker rows, without changing anything. */
const WRITABLE =
  "INSERT INTO quorate_tx.branches (branch, state) SELECT branch, state FROM quorate_tx.branches WHERE false";
/**
 * Lock timeout for reading marker rows. Without it, recovery could deadlock: its read may queue behind a `VACUUM FULL`
 * that waits for recovery to end prepared branches.
 */
const READ_LOCK_MS = 2000;
/**
 * Makes a statement read marker rows in the order of their keys. The planner would often read the whole table for a
 * batch.
 */
const BY_KEY = ["SET LOCAL enable_seqscan = off", "SET LOCAL enable_bitmapscan = off"];
/** Describes a session. All columns are text, because the application may have replaced the driver's parsers. */
const SESSION = `${AS_LOGIN}; SELECT (${IDENTITY}), current_user::text, pg_backend_pid()::text,
  current_setting('server_version_num'), current_setting('fsync') AS fsync,
  current_setting('standard_conforming_strings') AS strings`;
const CONNECT_MS = 5000;

/** Remedies by SQLSTATE. */
const REMEDIES: Readonly<Record<string, string>> = {
  "28P01": "the password is wrong",
  "28000": "the user may not connect: allow it in pg_hba.conf",
  "3D000": "the database does not exist: create it",
  "42501": "the user lacks a privilege: grant it",
  "42P01": "a table of Quorate is missing: check the address, or run quorate schema transactions",
  "55000": "the prepared transaction is busy, as while it waits for a synchronous standby",
  "25006": "the server is a standby: use the address of the primary",
};

const NO_SLOT = "too many transactions are prepared: see quorate tx list, or raise max_prepared_transactions";
/**
 * Runs that wait for a lock can fill a pooler's pool. If we shared that pool, recovery and the search for deadlocks
 * would queue behind the very runs that wait for them. This is no error, because a proxy without a pool looks the same
 * to us.
 */
const SHARED_POOL =
  'its url leads through the same pooler as its ORM, so after a crash or in a deadlock, waiting runs can fill that pool and stall until they time out: use the direct address of the server as its url, and keep the pooler for the ORM (see "PgBouncer and other poolers" in the guide to deploying transactions)';

export class PostgresParticipant implements Participant, Database {
  readonly type = "postgres";
  /** The schema of our tables. */
  readonly schema: string = POSTGRES_SCHEMA;
  readonly name: string;
  readonly waits: WaitReader = postgresWaits((text) => this.rows(text));
  private readonly url: string;
  private readonly identity: string | undefined;
  /** Connections that have been verified to lead to the checked database. */
  private readonly identified = new WeakSet<object>();
  private readonly queryMs: number;
  private readonly oldMarkers: OldMarkers;
  private readonly pool: pg.Pool;
  /** All connections with an open socket, including those that the pool has already removed. */
  private readonly clients = new Set<pg.Client>();
  /** The sessions that may run branches. */
  private readonly admitted = new WeakMap<object, PostgresSession>();
  /** The roles whose prepared transactions our own user can end. */
  private readonly owners = new Set<string>();
  /** Whether our own connections come from the same pool of a pooler as the application's, which can use it all up. */
  sharesPool = false;
  private readonly warn: ParticipantOptions["warn"];
  private readonly onListed: ParticipantOptions["onListed"];

  constructor(options: ParticipantOptions) {
    const { name, url, connections, queryMs = QUERY_MS } = options;
    const { clients } = this;
    // Without `serversAt`, `pg` would encode an address with a stray `%` again after `withPassword` has encoded it.
    const [server, ...others] = serversAt(url);
    if (others.length > 0)
      throw new ParticipantError(name, "its url has several hosts: give one that leads to the primary");
    this.name = name;
    this.url = url;
    this.identity = options.identity;
    this.queryMs = queryMs;
    this.warn = options.warn;
    this.onListed = options.onListed;
    this.oldMarkers = new OldMarkers(name, {
      name: "quorate_tx.branches",
      literal: (text) => pg.escapeLiteral(text),
      rows: (text) => this.rows([...BY_KEY, text].join("; ")),
      remove: (branches) => this.remove("branches", "branch", branches),
    });
    this.pool = new pg.Pool({
      // Use a subclass to give each new connection the current password. The driver's own way, a password function, is
      // ignored when it is given a URL.
      Client: class extends pg.Client {
        constructor(config?: pg.ClientConfig) {
          super({ ...config, connectionString: withPassword(server!.url!.href, options.password) });
          usePgPassword(this, options.newPassword);
          // Listen for errors at once, because one can arrive at the end of the login, before the pool's `connect` has
          // resolved.
          this.on("error", ignore);
          clients.add(this.once("end", () => clients.delete(this)));
        }
      },
      max: connections,
      connectionTimeoutMillis: CONNECT_MS,
      keepAlive: true,
      allowExitOnIdle: true,
    });
    // The pool emits this error when an idle connection is lost. It has already removed the connection, so there is
    // nothing to do.
    this.pool.on("error", () => {});
  }

  async check(): Promise<string> {
    const [row] = await this.rows<{ standby: boolean }>("SELECT pg_is_in_recovery() AS standby");
    if (row?.standby === true) throw this.error(REMEDIES["25006"]!);
    const read = async () => (await this.rows<{ identity: string }>(IDENTITY))[0]?.identity;
    try {
      await this.rows(firstUseStatement(TRANSACTION_TABLES));
      await this.rows(WRITABLE);
      if ((await read()) === undefined) {
        await this.rows(`LOCK quorate_tx.identity; INSERT INTO quorate_tx.identity
          SELECT '${randomUUID()}' WHERE NOT EXISTS (SELECT FROM quorate_tx.identity)`);
      }
    } catch (error) {
      throw hasCause(error, "42501") ? schemaError(this.name, this.url, error) : error;
    }
    return (await read())!;
  }

  /** Runs the statements of schema.ts in one transaction. A lock makes instances that start together take turns. */
  async execute(statements: readonly string[]): Promise<void> {
    await this.rows([`SELECT pg_advisory_xact_lock(${claimKey("schema")})`, ...statements].join("; "));
  }

  async warnings(mayPrepare: boolean): Promise<readonly string[]> {
    const [row] = await this.rows<{ slots: string }>("SELECT current_setting('max_prepared_transactions') AS slots");
    return mayPrepare && row?.slots === "0" ? [PREPARED_OFF] : [];
  }

  async inDoubt(): Promise<readonly TxId[]> {
    let client: pg.PoolClient | undefined;
    try {
      client = await this.connect();
      const { rows } = await resultWithin<{ standby: boolean; gids: string[] }>(client, PREPARED, ANSWER_MS);
      const { standby, gids } = rows[0]!;
      if (standby) throw new Error(REMEDIES["25006"]);
      client.release();
      this.onListed?.(gids);
      return gids.flatMap((gid) => txOfBranch(gid, this.name) ?? []);
    } catch (error) {
      // Drop the connection, because a new one may reach the primary.
      client?.release(true);
      throw this.explain(error);
    }
  }

  async committed(txs: readonly TxId[]): Promise<ReadonlySet<TxId>> {
    const rows = await this.quickRows<{ branch: string }>(
      `SELECT branch FROM quorate_tx.branches WHERE branch = ANY(${this.branchArray(txs)}) AND state <> 'refused'`,
    );
    return new Set(rows.map(({ branch }) => branch.slice(0, -this.name.length - 1)));
  }

  async settle(tx: TxId, outcome: Outcome): Promise<void> {
    try {
      await this.query(endOf(outcome, branchId(tx, this.name)));
    } catch (error) {
      if (!hasCause(error, "42704")) throw error;
    }
  }

  markers(olderThanMs: number): Promise<readonly TxId[]> {
    return this.oldMarkers.oldestFollowing(olderThanMs);
  }

  async latestMarkers(ledger: string, count: number): Promise<readonly Marker[]> {
    const pattern = pg.escapeLiteral(`q.${ledger}.%`);
    const rows = await this.rows<{ branch: string; state: string }>(
      `SELECT branch, state FROM quorate_tx.branches
        WHERE branch LIKE ${pattern} AND state <> 'refused' ORDER BY branch DESC LIMIT ${count}`,
      READ_LOCK_MS,
    );
    return rows.flatMap(({ branch, state }) => {
      const tx = txOfBranch(branch, this.name);
      return tx === undefined ? [] : [{ tx, isDecision: state === "decides" }];
    });
  }

  forget(txs: readonly TxId[], ageMs: number): Promise<void> {
    return this.oldMarkers.forget(txs, ageMs);
  }

  /** Deletes rows from one of our tables by their primary key, if they meet a condition. */
  async remove(table: string, column: string, values: readonly string[], condition: string = "true"): Promise<void> {
    const text = `DELETE FROM quorate_tx.${table} WHERE ${column} = ANY(string_to_array($1, ' ')) AND ${condition}`;
    // Neither digests nor the names of branches contain a space.
    await this.boundRows(...BY_KEY, [text, [values.join(" ")]]);
  }

  /** Returns the transaction that has committed with an idempotency key of this digest, if any. */
  async keyOwner(digest: string): Promise<TxId | undefined> {
    return (await this.boundRows(["SELECT tx FROM quorate_tx.keys WHERE digest = $1", [digest]]))[0]?.[0];
  }

  async decide(tx: TxId): Promise<Outcome> {
    const branch = pg.escapeLiteral(branchId(tx, this.name));
    // Insert a `refused` marker row, so that the branch can no longer commit. If it is committing right now, the insert
    // waits for it. If a row exists already, the update changes nothing, and only makes the statement return that row.
    const [row] = await this.rows<{ state: string }>(
      `INSERT INTO quorate_tx.branches AS known (branch, state) VALUES (${branch}, 'refused')
        ON CONFLICT (branch) DO UPDATE SET state = known.state RETURNING state`,
    );
    return row?.state === "refused" ? "aborted" : "committed";
  }

  async isRefused(tx: TxId): Promise<boolean> {
    const text = `SELECT FROM quorate_tx.branches WHERE branch = ANY(${this.branchArray([tx])}) AND state = 'refused'`;
    return (await this.quickRows(text)).length > 0;
  }

  async isClaimed(tx: TxId): Promise<boolean> {
    const text = `SELECT WHERE NOT pg_try_advisory_xact_lock(${claimKey(tx)})`;
    return (await this.quickRows(text)).length > 0;
  }

  close(): Promise<void> {
    return this.pool.end();
  }

  destroy(): void {
    for (const client of this.clients) client.connection.stream.destroy();
  }

  async admit(link: Link, limitMs: number): Promise<void> {
    if (this.admitted.has(link.session)) return;
    if (link.driver !== "pg") throw otherPool(this.name);
    const [row = []] = await within(performance.now() + limitMs, link.rows(SESSION)).catch((error: unknown) =>
      hasCause(error, ...NO_TABLE) ? [] : Promise.reject(error),
    );
    const [identity, role = "", pid = "", version, fsync, strings] = row;
    if (this.identity !== undefined && identity !== this.identity) {
      // The pool is not to blame if the database at our own address was replaced too.
      const [own] = await this.rows<{ identity: string }>(IDENTITY);
      checkIdentity({ name: this.name, identity: this.identity }, own?.identity);
      throw otherPool(this.name);
    }
    const isOwn = this.identified.has(link.session);
    if (!isOwn && !this.owners.has(role)) await this.checkOwner(role);
    const isPooled = Number(pid) !== Reflect.get(link.real, "processID");
    if (isPooled && !isOwn) this.checkPool(link);
    let hasEscapes = strings === "off";
    link.real.connection!.on("parameterStatus", ({ parameterName, parameterValue }: Record<string, string>) => {
      if (parameterName === "standard_conforming_strings") hasEscapes = parameterValue === "off";
    });
    this.admitted.set(link.session, {
      pid,
      isPooled,
      hasUserTimeout: Number(version) >= 120_000,
      hasEscapes: () => hasEscapes,
      risks: fsync === "off" ? [lostCommits("fsync=off", "crash", "fsync=on")] : [],
    });
  }

  branchOn(link: Link, tx: TxId, limits: BranchLimits): PostgresBranch {
    const explain = (error: unknown) => this.explain(error);
    const session = this.admitted.get(link.session)!;
    const { name: participant, sharesPool } = this;
    return new PostgresBranch({ link, tx, participant, limits, explain, sharesPool, ...session });
  }

  /** Begins a branch on a connection of our own. @throws ParticipantError */
  async begin(tx: TxId, limits: BranchLimits): Promise<PostgresBranch> {
    try {
      return await beginOwn(this, new Link(await this.connect()), tx, limits);
    } catch (error) {
      throw this.explain(error);
    }
  }

  /**
   * Warns if our own connections get the same pool as this one. A pooler has a pool for each database name and user.
   */
  private checkPool({ real }: Link): void {
    if (this.sharesPool) return;
    // This client never connects. It only resolves our address as the driver does, with all defaults.
    const own = new pg.Client(this.url);
    if (["host", "port", "database", "user"].some((key) => Reflect.get(real, key) !== Reflect.get(own, key))) return;
    this.sharesPool = true;
    this.warn?.(SHARED_POOL);
  }

  private async checkOwner(role: string): Promise<void> {
    const mayEnd = `SELECT WHERE current_user = ${pg.escapeLiteral(role)} OR current_setting('is_superuser') = 'on'`;
    if ((await this.rows(mayEnd)).length > 0) return void this.owners.add(role);
    throw this.error(
      `the pool of its ORM logs in as ${role}, and only that role could finish its transactions after a crash: use the same role in its url`,
    );
  }

  /**
   * Takes a connection from the pool. On first use, verifies that it leads to the checked database.
   * @throws the driver's error, or ParticipantError if the connection leads to another database
   */
  private async connect(): Promise<pg.PoolClient> {
    const client = await this.pool.connect();
    if (this.identified.has(client)) return client;
    const { name, identity } = this;
    try {
      const result =
        identity === undefined ? undefined : await resultWithin<{ identity: string }>(client, IDENTITY, CONNECT_MS);
      checkIdentity({ name, identity }, result?.rows[0]?.identity);
    } catch (error) {
      client.release(true);
      if (codeOf(error) === "42P01") checkIdentity({ name, identity }, undefined);
      throw error;
    }
    this.identified.add(client);
    return client;
  }

  private branchArray(txs: readonly TxId[]): string {
    return `ARRAY[${txs.map((tx) => pg.escapeLiteral(branchId(tx, this.name))).join(", ")}]::text[]`;
  }

  /**
   * Runs a statement in its own transaction. The statement cannot have parameters, because it is sent in one request
   * with the setting of its lock timeout.
   * @param lockMs - The lock timeout. It is needed because the server keeps waiting for a lock even after we have
   *   destroyed the connection.
   */
  async rows<Row extends pg.QueryResultRow>(text: string, lockMs: number = this.queryMs): Promise<readonly Row[]> {
    return (await this.query<Row>(`SET LOCAL lock_timeout = ${lockMs}; ${text}`)).rows;
  }

  /** Runs statements with parameters in one request and one transaction, and returns their rows as text. */
  private boundRows(...statements: readonly Statement[]): Promise<readonly (readonly string[])[]> {
    const request = postgresRequest(["BEGIN", `SET LOCAL lock_timeout = ${this.queryMs}`, ...statements, "COMMIT"]);
    return this.withClient(async (client) => {
      const timer = destroyAfter(client.connection.stream, this.queryMs);
      // The cast is safe because this is the result of such a request.
      return (await new Link(client).send(request).finally(() => clearTimeout(timer))) as string[][];
    });
  }

  /**
   * Runs one of recovery's reads. If the server vanishes without closing the connection, a long timeout would keep
   * recovery waiting after the server is back.
   */
  private async quickRows<Row extends pg.QueryResultRow>(text: string): Promise<readonly Row[]> {
    const limitMs = Math.min(this.queryMs, ANSWER_MS);
    return (await this.query<Row>(`SET LOCAL lock_timeout = ${READ_LOCK_MS}; ${text}`, limitMs)).rows;
  }

  private query<Row extends pg.QueryResultRow>(text: string, limitMs = this.queryMs): Promise<pg.QueryResult<Row>> {
    return this.withClient((client) => resultWithin<Row>(client, text, limitMs));
  }

  /**
   * Calls `task` with a pooled connection, which is discarded after an error.
   * @throws ParticipantError, whose cause is the driver's error
   */
  private async withClient<Result>(task: (client: pg.PoolClient) => Promise<Result>): Promise<Result> {
    const client = await this.connect().catch((error: unknown) => Promise.reject(this.explain(error)));
    try {
      const result = await task(client);
      client.release();
      return result;
    } catch (error) {
      client.release(true);
      throw this.explain(error);
    }
  }

  private explain(error: unknown): ParticipantError {
    if (error instanceof ParticipantError) return error;
    const obstacle = obstacleToPrepare(error);
    if (obstacle !== undefined) return this.error(obstacle, error);
    const remedy = lacksPreparedSlot(error) ? NO_SLOT : REMEDIES[codeOf(error)];
    const reason = messageOf(error);
    return this.error(remedy === undefined ? reason : `${remedy} (${reason})`, error);
  }

  private error(reason: string, cause?: unknown): ParticipantError {
    return new ParticipantError(this.name, reason, cause);
  }
}

/** Connection errors can be ignored, because the next query on a lost connection fails anyway. */
function ignore(): void {}
