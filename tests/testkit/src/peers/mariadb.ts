/**
 * A MariaDB server from Debian's package. `QUORATE_TEST_DATABASE` selects a peer of `tools/peers.sh` instead, such as
 * `mysql` or `mariadb-newest`.
 */

import fs from "node:fs";
import path from "node:path";

import { ownAddress } from "../addresses.ts";
import { DatabaseProcess } from "./database-process.ts";
import { peerFile } from "./installed.ts";

const PORT = 3306;
const PASSWORD = "secret";
const PEER = process.env["QUORATE_TEST_DATABASE"];
const IS_MYSQL = PEER?.startsWith("mysql") === true;
const BASE = PEER === undefined ? "/usr" : peerFile(PEER, IS_MYSQL ? "env" : "usr");
const PROGRAM = path.join(BASE, IS_MYSQL ? "bin/mysqld" : "sbin/mariadbd");
const START = `CREATE DATABASE IF NOT EXISTS bank;
CREATE USER IF NOT EXISTS 'bank'@'%' IDENTIFIED BY '${PASSWORD}';
GRANT ALL ON bank.* TO 'bank'@'%';
GRANT PROCESS ON *.* TO 'bank'@'%';
GRANT ALL ON \`quorate_%\`.* TO 'bank'@'%';
CREATE USER IF NOT EXISTS 'admin'@'%' IDENTIFIED BY '${PASSWORD}';
GRANT ALL ON *.* TO 'admin'@'%' WITH GRANT OPTION;
`;
const START_MYSQL = `${START}GRANT XA_RECOVER_ADMIN ON *.* TO 'bank'@'%';
GRANT SELECT ON performance_schema.data_lock_waits TO 'bank'@'%';\n`;

export class MariaDbServer {
  static readonly isMySql: boolean = IS_MYSQL;
  readonly url: string;
  readonly adminUrl: string;
  readonly password: string = PASSWORD;
  private readonly process = new DatabaseProcess("mysql");
  private readonly host: string;

  static get isInstalled(): boolean {
    return fs.existsSync(PROGRAM);
  }

  constructor(host: string = ownAddress()) {
    this.host = host;
    const options = MariaDbServer.isMySql ? "?allowPublicKeyRetrieval=true" : "";
    this.url = `mysql://bank@${host}:${PORT}/bank${options}`;
    this.adminUrl = `mysql://admin@${host}:${PORT}/bank${options}`;
    const { directory } = this.process;
    const start = MariaDbServer.isMySql ? START_MYSQL : START;
    fs.writeFileSync(path.join(directory, "start.sql"), start, { mode: 0o644 });
    const { place } = this;
    if (MariaDbServer.isMySql) {
      this.process.run(PROGRAM, [...place, "--initialize-insecure"]);
    } else {
      const flags = ["--auth-root-authentication-method=normal", "--skip-test-db"];
      this.process.run(path.join(BASE, "bin/mariadb-install-db"), [...place, ...flags]);
    }
  }

  /**
   * The flags that set the server's directories. Each server gets its own `tmpdir`, because a starting server deletes
   * the temporary tables that it finds there.
   */
  private get place(): readonly string[] {
    const { directory } = this.process;
    return ["--no-defaults", `--basedir=${BASE}`, `--datadir=${path.join(directory, "data")}`, `--tmpdir=${directory}`];
  }

  /** The CA certificate, in PEM, that MySQL has generated for its own TLS certificate. */
  get authority(): string {
    return fs.readFileSync(path.join(this.process.directory, "data", "ca.pem"), "utf8");
  }

  /** Starts the server and waits until it serves. */
  async start(settings: readonly string[] = []): Promise<void> {
    const { directory } = this.process;
    this.process.start(PROGRAM, [
      ...this.place,
      `--socket=${path.join(directory, "socket")}`,
      `--init-file=${path.join(directory, "start.sql")}`,
      `--bind-address=${this.host}`,
      `--port=${PORT}`,
      "--skip-name-resolve",
      // Turn off the X Plugin, for which MySQL would open a second port on all addresses.
      "--loose-mysqlx=OFF",
      ...settings,
    ]);
    const { createConnection } = await import("mysql2/promise");
    await this.process.serving(async () => {
      const connection = await createConnection({ uri: this.url, password: PASSWORD });
      await connection.end();
    });
  }

  kill(): Promise<void> {
    return this.process.end("SIGKILL");
  }

  /** Stops the server as an administrator would. */
  stop(): Promise<void> {
    return this.process.end("SIGTERM");
  }

  remove(): Promise<void> {
    return this.process.remove();
  }
}
