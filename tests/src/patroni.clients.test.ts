/** Patroni, which keeps PostgreSQL servers replicated, with a cluster as its store. It uses the JSON gateway. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { DatabaseProcess } from "@quorate/transactions/testing";

import { type Cluster, withCluster } from "./cluster.ts";
import { installed, run } from "./programs.ts";
import { eventually } from "./wait.ts";

const SERVERS = "/usr/lib/postgresql";
const missing =
  installed("patronictl", "version") && fs.existsSync(SERVERS) ? false : "Patroni is not installed";
/** For the first start and for a fail-over, which waits until the lease of the old primary expires. */
const LONG_MS = 90_000;

interface Member {
  readonly Member: string;
  readonly Role: string;
  readonly State: string;
}

/** A PostgreSQL server under Patroni's control. */
class Replica {
  readonly name: string;
  readonly config: string;
  private readonly process = new DatabaseProcess("postgres");

  constructor(cluster: Cluster, number: number) {
    this.name = `pg${number}`;
    const { directory } = this.process;
    this.config = path.join(directory, "patroni.json");
    const [api, sql] = [8000 + number, 5400 + number].map((port) => `${cluster.host}:${port}`);
    const version = fs.readdirSync(SERVERS).toSorted((a, b) => Number(b) - Number(a))[0]!;
    const config = {
      scope: "demo",
      name: this.name,
      restapi: { listen: api, connect_address: api },
      etcd3: { hosts: cluster.endpoints().join(",") },
      bootstrap: {
        dcs: { ttl: 20, loop_wait: 2, retry_timeout: 5 },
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

/** Resolves to the members when `holds` is true. */
function members(
  { config }: Replica,
  what: string,
  holds: (members: readonly Member[]) => boolean,
): Promise<readonly Member[]> {
  const attempt = async (): Promise<readonly Member[] | undefined> => {
    const { stdout } = await run("patronictl", ["-c", config, "list", "-f", "json"]);
    const list = JSON.parse(stdout) as readonly Member[];
    return holds(list) ? list : undefined;
  };
  return eventually(what, attempt, LONG_MS);
}

function primaryOf(list: readonly Member[]): string | undefined {
  return list.find(({ Role, State }) => Role === "Leader" && State === "running")?.Member;
}

test(
  "a replica takes over from a killed primary, and a killed node of the store has no effect",
  { skip: missing },
  () =>
    withCluster({}, async (cluster) => {
      const replicas = [new Replica(cluster, 1), new Replica(cluster, 2)];
      try {
        // Later releases of Patroni list a connected replica as "streaming".
        const running = (list: readonly Member[]): boolean =>
          primaryOf(list) !== undefined &&
          list.filter(({ State }) => ["running", "streaming"].includes(State)).length === 2;
        const first = primaryOf(await members(replicas[0]!, "both servers run", running));
        const leader = await cluster.leader();
        await cluster.process(leader).killed();
        await cluster.start(leader);
        assert.equal(primaryOf(await members(replicas[0]!, "both still run", running)), first);

        const lost = replicas.find(({ name }) => name === first)!;
        const other = replicas.find(({ name }) => name !== first)!;
        await lost.remove();
        const hasFailedOver = (list: readonly Member[]): boolean => primaryOf(list) === other.name;
        await members(other, `${other.name} is the primary`, hasFailedOver);
      } finally {
        await Promise.all(replicas.map((replica) => replica.remove()));
      }
    }),
);
