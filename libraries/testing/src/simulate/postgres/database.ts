/**
 * The real side of a simulation's PostgreSQL. We create two databases with random names: a template that the user's
 * `setup` fills, and a copy in which the runs work. The database in the user's URL only serves to create and drop them.
 */

import { randomBytes } from "node:crypto";

import { QuorateError } from "@quorate/calls";
import { checkOptionNames, messageOf } from "@quorate/kernel";
import { isPostgresUrl, loadDriver, serversAt } from "@quorate/postgres";
import type pg from "pg";

import type { PostgresOptions } from "../interfaces.ts";
import { Backend } from "./backend.ts";
import { DatabaseClock } from "./clock.ts";
import { CHANGED, Snapshot } from "./snapshot.ts";
import { replaceKeywordsInSchema } from "./schema-keywords.ts";
import { withVirtualTime } from "./time-keywords.ts";
import { settingFlag } from "./wire.ts";

/** How many unused backends we keep. PostgreSQL allows 100 connections by default, and other tests need some too. */
const MAX_IDLE = 24;
const OBJECT_IN_USE = "55006";

/**
 * What a run can leave behind without firing a trigger: prepared transactions, and large objects, whose `gid` is NULL.
 */
const LEFTOVERS = `
  SELECT quote_literal(gid) AS gid FROM pg_prepared_xacts WHERE database = current_database()
  UNION ALL (SELECT NULL FROM pg_largeobject_metadata LIMIT 1)`;

/** The results of `ALTER DATABASE … SET`, and then those of `ALTER ROLE … IN DATABASE … SET`, which override them. */
const SETTINGS = `
  SELECT unnest(setconfig) AS setting FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase
  WHERE datname = current_database() AND setrole IN (0, quote_ident(session_user)::regrole::oid) ORDER BY setrole`;

export class Database {
  /** Our own connection to the copy. It watches the backends' locks, and runs the test's queries. */
  monitor!: pg.Client;
  /** The virtual clock, unless the database keeps the real time. */
  clock: DatabaseClock | undefined;
  readonly driver: typeof pg;
  private readonly server: URL;
  private readonly admin: pg.Client;
  private readonly name = `quorate_simulation_${randomBytes(8).toString("hex")}`;
  private readonly template = `${this.name}_template`;
  /** The databases that we have created, which are the only ones that we drop. */
  private readonly created = new Set<string>();
  /**
   * The settings that `setup` has given the template. A copy does not inherit them, so each login passes them as flags.
   */
  private settings = "";
  private snapshot: Snapshot | undefined;
  /** What the snapshot's triggers have announced since the last reset. */
  private readonly changed = new Set<string>();
  private readonly used = new Set<Backend>();
  private idle: Backend[] = [];

  private constructor(driver: typeof pg, server: URL) {
    this.driver = driver;
    this.server = server;
    this.admin = new driver.Client({ connectionString: server.href, connectionTimeoutMillis: 30_000 }).on(
      "error",
      () => {},
    );
  }

  static async create(options: PostgresOptions): Promise<Database> {
    const { url, setup = "", clock = "virtual" } = Object(options) as PostgresOptions;
    if (typeof url !== "string" || !isPostgresUrl(url))
      throw new TypeError('the postgres option needs a url, as in { url: "postgres://postgres@localhost/postgres" }');
    checkOptionNames(options, { url: true, setup: true, clock: true });
    if (!["real", "virtual"].includes(clock)) throw new TypeError('postgres.clock must be "real" or "virtual"');
    if (typeof setup !== "string" && typeof setup !== "function")
      throw new TypeError("postgres.setup must be SQL or a function");
    const server = serversAt(url)[0]!;
    const database = new Database(await loadDriver(), server.url!);
    try {
      await database.createTemplate(server.endpoint);
      if (clock === "virtual") database.clock = await database.inTemplate((client) => DatabaseClock.install(client));
      await database.fillTemplate(setup);
      return database;
    } catch (error) {
      await database.drop();
      throw error;
    }
  }

  /** Ends the sessions of the last run, and brings back the data that `setup` has left. */
  async reset(): Promise<void> {
    const canRestore = this.created.has(this.name) && (await this.endSessions());
    const sql = canRestore ? this.snapshot?.restoreSql(this.changed) : undefined;
    await (sql === undefined ? this.copyTemplate() : this.monitor.query(sql));
    this.changed.clear();
    await this.clock?.start(await this.acquire("-c application_name=quorate_clock"));
  }

  /**
   * Returns a backend with a fresh session. `options` holds its settings, in the form of libpq's parameter of that
   * name.
   */
  async acquire(options: string): Promise<Backend> {
    let backend = this.idle.findLast((each) => each.options === options && !each.isClosed);
    this.idle = this.idle.filter((each) => each !== backend);
    if (backend === undefined) {
      backend = new Backend(options, (code, text) => this.takesNotice(code, text));
      await backend.open(this.clientOf(this.name, options));
    }
    this.used.add(backend);
    return backend;
  }

  /** Ends a backend's session. When this resolves, its transaction has rolled back and its locks are free. */
  async release(backend: Backend): Promise<void> {
    this.used.delete(backend);
    if (backend.isBusy) await this.monitor.query("SELECT pg_terminate_backend($1)", [backend.pid]);
    else if (backend.isReady) {
      await backend.ask(...(backend.status === "I" ? [] : ["ROLLBACK"]), "DISCARD ALL");
      backend.output.length = 0;
      if (this.idle.push(backend) > MAX_IDLE) await this.idle.shift()!.close();
      return;
    }
    await backend.close();
  }

  /** Drops our databases. It only warns if it cannot, because the test's own result matters more. */
  async drop(): Promise<void> {
    try {
      if (this.created.has(this.name)) await this.endSessions().catch(() => {});
      for (const name of this.created) await this.dropDatabase(name);
    } catch (error) {
      process.emitWarning(
        `Could not drop ${[...this.created].join(" and ")}: ${messageOf(error)}`,
        "SimulationWarning",
      );
    }
    await this.admin.end();
  }

  private async createTemplate(endpoint: string): Promise<void> {
    try {
      await this.admin.connect();
      await this.admin.query(`CREATE DATABASE ${this.template}`);
      this.created.add(this.template);
    } catch (cause) {
      const reason = messageOf(cause) || "it does not answer";
      const text = `simulate cannot create a database on PostgreSQL at ${endpoint}: ${reason}. It needs a running server, and a superuser or a role with CREATEDB.`;
      throw new QuorateError("refused", text, "never", { cause });
    }
  }

  private async fillTemplate(setup: NonNullable<PostgresOptions["setup"]>): Promise<void> {
    if (typeof setup === "function") await setup(this.urlOf(this.template).href);
    await this.inTemplate(async (client) => {
      if (typeof setup === "string")
        await client.query(`${this.clock ? withVirtualTime(setup) : setup}\n; COMMIT; RESET ROLE; RESET ALL`);
      else if (this.clock) await replaceKeywordsInSchema(client);
      this.snapshot = await Snapshot.take(client);
      const { rows } = await client.query<{ setting: string }>(SETTINGS);
      this.settings = rows.map(({ setting }) => settingFlag(setting)).join(" ");
    });
  }

  private async inTemplate<Result>(task: (client: pg.Client) => Promise<Result>): Promise<Result> {
    const client = this.clientOf(this.template);
    await client.connect();
    try {
      return await task(client);
    } finally {
      await client.end();
    }
  }

  private async copyTemplate(): Promise<void> {
    const { admin, name, template } = this;
    if (this.created.has(name)) await this.dropDatabase(name);
    await admin.query(`CREATE DATABASE ${name} TEMPLATE ${template}`).catch((cause: pg.DatabaseError) => {
      if (cause.code !== OBJECT_IN_USE) throw cause;
      // `setup` has left connections to the template open. Dropping the template will end them, and their uncaught
      // errors may hide the error that we throw here. So we print a warning too.
      const text = "postgres.setup must close its connections, for example with await pool.end()";
      process.emitWarning(text, "SimulationWarning");
      throw new TypeError(text, { cause });
    });
    this.created.add(name);
    this.monitor = this.clientOf(name).on("notice", ({ code = "", message = "" }) => this.takesNotice(code, message));
    await this.monitor.connect();
  }

  private async dropDatabase(name: string): Promise<void> {
    // The server would end these connections too, but then sleeps for 100 ms before it looks again.
    if (name === this.name) await Promise.all([this.monitor.end(), ...this.idle.splice(0).map((each) => each.close())]);
    await this.admin.query(`DROP DATABASE ${name} WITH (FORCE)`);
    this.created.delete(name);
  }

  /**
   * Ends the last run's sessions, and rolls back its prepared transactions. Returns false if there are large objects,
   * which the snapshot cannot restore.
   */
  private async endSessions(): Promise<boolean> {
    // The waiting backends go first, because they would continue as soon as the others release their locks.
    for (const backend of this.used) if (backend.isBusy) await this.release(backend);
    await Promise.all([...this.used].map((backend) => this.release(backend)));
    const { rows } = await this.monitor.query<{ gid: string | null }>({ name: "leftovers", text: LEFTOVERS });
    for (const { gid } of rows) if (gid !== null) await this.monitor.query(`ROLLBACK PREPARED ${gid}`);
    return rows.every(({ gid }) => gid !== null);
  }

  private takesNotice(code: string, text: string): boolean {
    if (code === CHANGED) this.changed.add(text);
    return code === CHANGED;
  }

  private clientOf(database: string, options: string = ""): pg.Client {
    const url = this.urlOf(database);
    // Nothing here has to survive a crash of the server.
    url.searchParams.set(
      "options",
      `-c synchronous_commit=off ${this.settings} ${url.searchParams.get("options") ?? ""} ${options}`,
    );
    return new this.driver.Client({ connectionString: url.href }).on("error", () => {});
  }

  private urlOf(database: string): URL {
    const url = new URL(this.server);
    url.pathname = `/${database}`;
    // Some drivers prefer these parameters to the path, and would then work in the user's database.
    for (const name of ["dbname", "database", "db"]) url.searchParams.delete(name);
    return url;
  }
}
