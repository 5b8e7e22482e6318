/** Runs PgBouncer from Debian's package, in transaction mode, in front of a PostgreSQL server. */

import fs from "node:fs";
import path from "node:path";

import { ownAddress } from "../addresses.ts";
import { DatabaseProcess } from "./database-process.ts";
import type { PostgresServer } from "./postgres.ts";

const PROGRAM = "/usr/sbin/pgbouncer";
const PORT = 6432;

export class PgBouncer {
  readonly url: string;
  private readonly process = new DatabaseProcess("postgres");
  private readonly server: PostgresServer;

  static get isInstalled(): boolean {
    return fs.existsSync(PROGRAM);
  }

  constructor(server: PostgresServer, host: string = ownAddress()) {
    this.server = server;
    this.url = `postgres://bank@${host}:${PORT}/bank`;
  }

  /**
   * Starts PgBouncer and waits until it serves.
   * @param poolSize - Connections to each database. The default is PgBouncer's.
   * @param more - Further lines for its configuration.
   */
  async start(poolSize = 20, more: readonly string[] = []): Promise<void> {
    const { hostname, port } = new URL(this.server.url);
    const { password } = this.server;
    const settings = [
      "[databases]",
      `* = host=${hostname} port=${port}`,
      "[pgbouncer]",
      `listen_addr = ${new URL(this.url).hostname}`,
      `listen_port = ${PORT}`,
      "unix_socket_dir =",
      "auth_type = plain",
      "auth_file = users",
      "pool_mode = transaction",
      `default_pool_size = ${poolSize}`,
      ...more,
    ];
    const files = { "pgbouncer.ini": settings.join("\n"), users: `"bank" "${password}"\n"app" "${password}"` };
    for (const [name, text] of Object.entries(files)) {
      fs.writeFileSync(path.join(this.process.directory, name), `${text}\n`, { mode: 0o644 });
    }
    this.process.start(PROGRAM, ["pgbouncer.ini"]);
    const { default: pg } = await import("pg");
    await this.process.serving(async () => {
      const client = new pg.Client(Object.assign(new URL(this.url), { password }).href);
      client.on("error", () => {});
      await client.connect();
      await client.end();
    });
  }

  get pid(): number | undefined {
    return this.process.pid;
  }

  remove(): Promise<void> {
    return this.process.remove();
  }
}
