import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { type Application, LONG_MS, withApplication } from "./application.ts";

/** The HTTP port of each replica. */
const PORTS = [8123, 8124];

function launch(application: Application, port: number): void {
  const { host, ensemble } = application;
  const name = `clickhouse-${port}`;
  const nodes = ensemble.ids.map((id) => `<node><host>${host}</host><port>${ensemble.port(id)}</port></node>`);
  const config = `<yandex>
    <logger><level>information</level><console>1</console></logger>
    <path>${application.dataDir(name)}/</path>
    <listen_host>${host}</listen_host>
    <http_port>${port}</http_port>
    <tcp_port>${port + 2000}</tcp_port>
    <interserver_http_host>${host}</interserver_http_host>
    <interserver_http_port>${port + 1000}</interserver_http_port>
    <mark_cache_size>5368709120</mark_cache_size>
    <zookeeper>${nodes.join("")}<session_timeout_ms>10000</session_timeout_ms></zookeeper>
    <profiles><default/></profiles>
    <quotas><default/></quotas>
    <users><default>
      <password/><profile>default</profile><quota>default</quota><networks><ip>127.0.0.0/8</ip></networks>
    </default></users>
  </yandex>`;
  const file = application.write(name, "config.xml", config);
  application.launch(name, ["/usr/sbin/clickhouse-server", `--config-file=${file}`]);
}

test("ClickHouse replicates each row once, although servers are killed during the inserts", () =>
  withApplication(async (application) => {
    const query = (port: number, sql: string) => application.http(port, "/", sql);
    let replicas = 0;
    // Each attempt uses a new replica name, because a failed attempt may leave its name in ZooKeeper.
    const addReplica = (port: number, table: string): Promise<string> => {
      const attempt = (): Promise<string> => {
        const engine = `ReplicatedMergeTree('/t', '${++replicas}') ORDER BY n`;
        const settings = "SETTINGS zookeeper_session_expiration_check_period = 1";
        return query(port, `CREATE TABLE ${table} (n UInt32) ENGINE = ${engine} ${settings}`);
      };
      return until(`${table} is created at ${port}`, attempt, LONG_MS);
    };
    for (const port of PORTS) launch(application, port);
    for (const port of PORTS) await addReplica(port, "t");

    let rows = 0;
    // Retrying an insert is safe, because ClickHouse deduplicates inserts by a hash that it keeps in ZooKeeper.
    const insertAtBoth = async (): Promise<void> => {
      for (const port of PORTS) {
        const sql = `INSERT INTO t VALUES (${++rows})`;
        await until(`row ${rows} is inserted`, () => query(port, sql), LONG_MS);
      }
    };
    const faults = { areOver: false };
    const inserting = (async () => {
      while (!faults.areOver) await insertAtBoth();
    })();
    const killing = application.killInTurn(() => {
      const before = rows;
      return until("the inserts continue", () => rows > before + 2 * PORTS.length, LONG_MS);
    });
    await Promise.all([inserting, killing.finally(() => (faults.areOver = true))]);

    /** Waits until no row is missing from a table, and returns its row count including duplicates. */
    const countIn = (port: number, table: string): Promise<number> => {
      const attempt = async (): Promise<number | undefined> => {
        const counts = await query(port, `SELECT uniqExact(n), count() FROM ${table}`);
        const [distinct, all] = counts.split("\t").map(Number);
        return distinct === rows ? all : undefined;
      };
      return until(`${table} at ${port} has all rows`, attempt, LONG_MS);
    };
    for (const port of PORTS) await countIn(port, "t");
    // Count the rows on a new replica, because it gets only the data parts that are registered in ZooKeeper. After an
    // insert with an unknown outcome, the original replica may still show an unregistered part, until a later check
    // removes it.
    await addReplica(PORTS[0]!, "late");
    assert.equal(await countIn(PORTS[0]!, "late"), rows);
  }));
