/**
 * A PostgreSQL server from Debian's package. `QUORATE_TEST_POSTGRES` selects a peer of `tools/peers.sh` instead, such
 * as `postgres-oldest`.
 */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";

import { ownAddress } from "../addresses.ts";
import { until } from "../wait.ts";
import { DatabaseProcess } from "./database-process.ts";
import { peerFile } from "./installed.ts";

const ROOT = "/usr/lib/postgresql";
const PORT = 5432;
const PASSWORD = "secret";

/** The directory of the newest installed server's programs; undefined without one. */
function programs(): string | undefined {
  const peer = process.env["QUORATE_TEST_POSTGRES"];
  if (peer !== undefined) return peerFile(peer, "env/bin");
  if (!fs.existsSync(ROOT)) return undefined;
  const versions = fs.readdirSync(ROOT).toSorted((a, b) => Number(b) - Number(a));
  const found = versions.map((version) => path.join(ROOT, version, "bin"));
  return found.find((directory) => fs.existsSync(path.join(directory, "postgres")));
}

/** Returns the path of one of PostgreSQL's programs, such as `pg_dump`. */
export function postgresProgram(name: string): string {
  return path.join(programs() ?? "", name);
}

export class PostgresServer {
  readonly url: string;
  readonly password: string = PASSWORD;
  private readonly process = new DatabaseProcess("postgres");
  private readonly host: string;

  static get isInstalled(): boolean {
    return programs() !== undefined;
  }

  /** @param primary - A running server, of which this one becomes a streaming standby. */
  constructor(host: string = ownAddress(), primary?: PostgresServer) {
    this.host = host;
    this.url = `postgres://bank@${host}:${PORT}/bank`;
    this.process.variables["PGPASSWORD"] = PASSWORD;
    if (primary !== undefined) {
      this.process.run(postgresProgram("pg_basebackup"), [
        "-d",
        primary.url,
        "-D",
        "data",
        "-R",
        "--checkpoint=fast",
        "--no-sync",
      ]);
      return;
    }
    const passwordFile = path.join(this.process.directory, "password");
    fs.writeFileSync(passwordFile, PASSWORD);
    const flags = ["-U", "bank", "--auth=scram-sha-256", "--encoding=UTF8", "--locale=C"];
    this.process.run(postgresProgram("initdb"), ["-D", "data", ...flags, `--pwfile=${passwordFile}`]);
  }

  /**
   * Starts the server and waits until it serves.
   * @param settings - Such as `max_prepared_transactions=0`.
   */
  async start(settings: readonly string[] = []): Promise<void> {
    const all = [
      `listen_addresses=${this.host}`,
      `port=${PORT}`,
      "unix_socket_directories=",
      "max_prepared_transactions=200",
      "max_connections=200",
      ...settings,
    ];
    const flags = all.flatMap((setting) => ["-c", setting]);
    this.process.start(postgresProgram("postgres"), ["-D", "data", ...flags]);
    const { default: pg } = await import("pg");
    await this.process.serving(async () => {
      const { host } = this;
      const options = { host, port: PORT, user: "bank", password: PASSWORD, database: "postgres" };
      const client = new pg.Client(options);
      client.on("error", () => {});
      await client.connect();
      const { rowCount } = await client.query("SELECT FROM pg_database WHERE datname = 'bank'");
      if (rowCount === 0) await client.query("CREATE DATABASE bank");
      await client.end();
    });
  }

  get pid(): number | undefined {
    return this.process.pid;
  }

  get log(): string {
    return this.process.log;
  }

  /**
   * Counts the statements that `log_statement` has logged so far. PostgreSQL words the line differently for those that
   * have parameters, and both kinds count.
   * @param prefix - Counts only the lines whose `log_line_prefix` ends with this text.
   */
  loggedStatements(prefix: string = ""): number {
    return this.log.split(new RegExp(`${RegExp.escape(prefix)}LOG:  (?:statement|execute)`)).length - 1;
  }

  /** Runs SQL as the superuser, and returns the first value that its last statement selects. */
  async sql(text: string, database: string = "bank"): Promise<unknown> {
    const { default: pg } = await import("pg");
    const client = new pg.Client({ host: this.host, port: PORT, user: "bank", password: PASSWORD, database });
    await client.on("error", () => {}).connect();
    try {
      return [await client.query({ text, rowMode: "array" })].flat().at(-1)!.rows[0]?.[0];
    } finally {
      await client.end();
    }
  }

  /**
   * Creates a database that belongs to the ordinary role `app`, and returns that role's address for it, with the
   * password.
   */
  async addDatabase(name: string): Promise<string> {
    if ((await this.sql("SELECT to_regrole('app')")) === null)
      await this.sql(`CREATE ROLE app LOGIN PASSWORD '${PASSWORD}'`);
    await this.sql(`CREATE DATABASE ${name} OWNER app`);
    return `postgres://app:${PASSWORD}@${this.host}:${PORT}/${name}`;
  }

  /** Starts a synchronous standby of this running server. The caller must remove it. */
  async addStandby(): Promise<PostgresServer> {
    const standby = new PostgresServer(ownAddress(), this);
    await standby.start();
    await this.configure("synchronous_standby_names", "*");
    await until(async () => (await this.sql("SELECT sync_state FROM pg_stat_replication")) === "sync");
    return standby;
  }

  /** Changes a setting of the running server. */
  async configure(name: string, value: string): Promise<void> {
    await this.sql(`ALTER SYSTEM SET ${name} = '${value}'`);
    await this.sql("SELECT pg_reload_conf()");
    await until(async () => (await this.sql(`SHOW ${name}`)) === value);
  }

  /**
   * Makes the running server accept TLS, and demand it of the role `app`, together with a client certificate and the
   * password.
   */
  async requireTls({ ca, cert, key }: Readonly<Record<"ca" | "cert" | "key", string>>): Promise<void> {
    const rules = "host all bank all scram-sha-256\nhostssl all app all scram-sha-256 clientcert=verify-full";
    for (const [name, text] of Object.entries({
      "ca.crt": ca,
      "server.crt": cert,
      "server.key": key,
      "pg_hba.conf": rules,
    })) {
      // The server accepts only a key that belongs to its own user, and that nobody else can read.
      this.process.run("sh", ["-c", `umask 077 && echo "$0" > data/${name}`, text]);
    }
    await this.configure("ssl_ca_file", "ca.crt");
    await this.configure("ssl", "on");
  }

  /** Runs one of PostgreSQL's programs, such as `pg_dump`, as the superuser in the server's directory. */
  run(program: string, ...args: readonly string[]): void {
    this.process.run(postgresProgram(program), ["-h", this.host, "-U", "bank", ...args]);
  }

  /** Sets the server's clock ahead of the real one, or behind it. The first call must come before the start. */
  shiftClock(seconds: number): void {
    const file = path.join(this.process.directory, "clock");
    fs.writeFileSync(`${file}.new`, `${seconds < 0 ? "" : "+"}${seconds}\n`);
    fs.renameSync(`${file}.new`, file);
    Object.assign(this.process.variables, {
      LD_PRELOAD: peerFile("faketime", `usr/lib/${os.machine()}-linux-gnu/faketime/libfaketime.so.1`),
      FAKETIME_TIMESTAMP_FILE: file,
      FAKETIME_NO_CACHE: "1",
      FAKETIME_DONT_FAKE_MONOTONIC: "1",
    });
  }

  /**
   * Saves a copy of the stopped server's data. The copy stands for an asynchronous replica that misses all later
   * writes.
   */
  copyData(): void {
    this.process.run("cp", ["-a", "data", "copy"]);
  }

  /** Makes the stopped server start with the data of {@link copyData}. */
  useCopy(): void {
    this.process.run("sh", ["-c", "rm -r data && mv copy data"]);
  }

  /** Makes the stopped server start as a standby, until `pg_promote()`. */
  demote(): void {
    this.process.run("touch", ["data/standby.signal"]);
  }

  kill(): Promise<void> {
    return this.process.end("SIGKILL");
  }

  /** Stops the server as an administrator would. */
  stop(): Promise<void> {
    return this.process.end("SIGINT");
  }

  remove(): Promise<void> {
    return this.process.remove();
  }
}
