/**
 * A PostgreSQL server from Debian's package. `QUORATE_TEST_POSTGRES` selects a peer of `tools/peers.sh` instead, such as
 * `postgres-oldest`.
 */

import fs from "node:fs";
import path from "node:path";

import { ownAddress } from "../addresses.ts";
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

export class PostgresServer {
  readonly url: string;
  readonly password: string = PASSWORD;
  private readonly process = new DatabaseProcess("postgres");
  private readonly host: string;

  static get isInstalled(): boolean {
    return programs() !== undefined;
  }

  constructor(host: string = ownAddress()) {
    this.host = host;
    this.url = `postgres://bank@${host}:${PORT}/bank`;
    const passwordFile = path.join(this.process.directory, "password");
    fs.writeFileSync(passwordFile, PASSWORD);
    const flags = ["-U", "bank", "--auth=scram-sha-256", "--encoding=UTF8", "--locale=C"];
    this.process.run(this.program("initdb"), ["-D", "data", ...flags, `--pwfile=${passwordFile}`]);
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
    this.process.start(this.program("postgres"), ["-D", "data", ...flags]);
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

  private program(name: string): string {
    return path.join(programs() ?? "", name);
  }
}
