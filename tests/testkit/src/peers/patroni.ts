/** Patroni, which keeps PostgreSQL servers replicated and elects their primary. */

import fs from "node:fs";
import path from "node:path";

import { run } from "../programs.ts";
import { until } from "../wait.ts";
import { DatabaseProcess } from "./database-process.ts";

const SERVERS = "/usr/lib/postgresql";
/** Deadline for the first start and for a failover, which has to wait until the old primary's lease expires. */
const LONG_MS = 90_000;
const SHORT_TIMEOUTS = { ttl: 20, loop_wait: 1, retry_timeout: 5 };

export interface Member {
  readonly Member: string;
  readonly Role: string;
  readonly State: string;
  /** The PostgreSQL timeline number, which rises with each failover. */
  readonly TL: number;
}

/** A PostgreSQL server under Patroni's control. */
export class PatroniServer {
  readonly name: string;
  readonly config: string;
  private readonly process = new DatabaseProcess("postgres");

  /**
   * @param store - The section of the configuration that names etcd or ZooKeeper.
   * @param timeouts - The timeouts that differ from Patroni's defaults.
   */
  constructor(host: string, number: number, store: object, timeouts: object = SHORT_TIMEOUTS) {
    this.name = `pg${number}`;
    const { directory } = this.process;
    this.config = path.join(directory, "patroni.json");
    const [api, sql] = [8000 + number, 5400 + number].map((port) => `${host}:${port}`);
    const version = fs.readdirSync(SERVERS).toSorted((a, b) => Number(b) - Number(a))[0]!;
    const config = {
      scope: "demo",
      name: this.name,
      restapi: { listen: api, connect_address: api },
      ...store,
      bootstrap: {
        dcs: timeouts,
        initdb: [{ encoding: "UTF8" }, { locale: "C" }],
        pg_hba: ["host all all 127.0.0.0/8 trust", "host replication all 127.0.0.0/8 trust"],
      },
      postgresql: {
        listen: sql,
        connect_address: sql,
        data_dir: path.join(directory, "data"),
        bin_dir: path.join(SERVERS, version, "bin"),
        pgpass: path.join(directory, "pgpass"),
        parameters: { unix_socket_directories: directory },
        authentication: {
          superuser: { username: "postgres", password: "secret" },
          replication: { username: "replicator", password: "secret" },
        },
      },
    };
    fs.writeFileSync(this.config, JSON.stringify(config));
    this.process.start("patroni", [this.config]);
  }

  /** Patroni's log, or an empty string once the server has been removed. */
  get log(): string {
    return fs.existsSync(this.process.directory) ? this.process.log : "";
  }

  /** Kills Patroni and the server. */
  async remove(): Promise<void> {
    await this.process.end("SIGKILL");
    const file = path.join(this.process.directory, "data", "postmaster.pid");
    if (fs.existsSync(file)) {
      const pid = Number(fs.readFileSync(file, "utf8").split("\n")[0]);
      process.kill(pid, "SIGKILL");
    }
    await this.process.remove();
  }
}

/** Polls `patronictl list` until `holds` is true of the members, and resolves to that list. */
export function members(
  { config }: PatroniServer,
  what: string,
  holds: (members: readonly Member[]) => boolean,
): Promise<readonly Member[]> {
  const attempt = async (): Promise<readonly Member[] | undefined> => {
    const { stdout } = await run("patronictl", ["-c", config, "list", "-f", "json"]);
    const list = JSON.parse(stdout) as readonly Member[];
    return holds(list) ? list : undefined;
  };
  return until(what, attempt, LONG_MS);
}

export function primaryOf(list: readonly Member[]): string | undefined {
  return list.find(({ Role, State }) => Role === "Leader" && State === "running")?.Member;
}

/**
 * Whether there is a primary and both servers are running. Newer releases of Patroni list a connected replica as
 * "streaming".
 */
export function bothRun(list: readonly Member[]): boolean {
  const running = list.filter(({ State }) => ["running", "streaming"].includes(State));
  return primaryOf(list) !== undefined && running.length === 2;
}
