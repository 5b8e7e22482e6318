/** Orders of databases, and settings of servers, with which a run is refused unless the program accepts the risk. */

import assert from "node:assert/strict";
import { beforeEach, test, type TestContext } from "node:test";

import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { until } from "@quorate/testkit/wait";

import type { DistributedTransaction, ParticipantRisk } from "../client/index.ts";
import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { collecting } from "../services.fixture.ts";
import { addresses, administer, created, SERVERS } from "./databases.fixture.ts";

const { isMySql } = MariaDbServer;
const { a, m } = addresses;
const PATIENT = { timeoutMs: 60_000 };
const NO_LOG = ["--skip-log-bin"];
const LOG = ["--log-bin=log", "--server-id=1", "--sync-binlog=1"];
let lastId = 0;

beforeEach(() => created);

function open(t: TestContext, urls: Record<string, string>, ...accept: ParticipantRisk[]): PooledClient {
  const client = new PooledClient(urls, { accept, logger: collecting([]) });
  t.after(() => client.close());
  return client;
}

async function restart(settings: readonly string[]): Promise<void> {
  await SERVERS.mariadb.stop();
  await SERVERS.mariadb.start(settings);
}

async function write(tx: DistributedTransaction): Promise<void> {
  for (const name of ["a", "m"]) if (name in tx) await query(tx, name, `INSERT INTO items VALUES (${++lastId}, 1)`);
}

/** Asserts that a run is refused before its function is called. */
function assertRefused(client: PooledClient, message: RegExp): Promise<void> {
  const run = client.run(async () => assert.fail("the function was called"), { ...PATIENT, retry: true });
  return assert.rejects(run, { code: "participant", outcome: "never", message });
}

test("without a binary log, MariaDB is refused wherever it would free its locks early, and MySQL nowhere", async (t) => {
  await restart(NO_LOG);
  const first = open(t, { m, a });
  if (isMySql) await first.run(write, PATIENT);
  else await assertRefused(first, /m: .*shared locks.*list it last.*FOR UPDATE.*accept: \["early-unlock"\]/);
  await first.run(write, { ...PATIENT, isolation: "serializable" });
  await first.run(write, { ...PATIENT, using: ["m"] });
  await first.run(write, { ...PATIENT, using: ["a"], key: "a key takes none of the application's locks" });
  await open(t, { m, a }, "early-unlock").run(write, PATIENT);
  await open(t, { a, m }).run(write, PATIENT);
});

test("with a binary log, a database that would prepare is refused, even for a key, and its log stays free of XA", async (t) => {
  const first = open(t, { m, a }, "early-unlock");
  await first.run(write, PATIENT);
  // The client has already used the server when it gets its log.
  await restart(LOG);
  const refusal = /m: it has a binary log.*list it last.*accept: \["early-unlock", "xa-in-binary-log"\]/;
  await assertRefused(first, refusal);
  const before = await administer("postgres", "a", "TABLE items");
  await assert.rejects(first.run(write, { ...PATIENT, using: ["a"], key: "order" }), refusal);
  assert.deepEqual(await administer("postgres", "a", "TABLE items"), before);
  await first.run(write, { ...PATIENT, using: ["m"] });
  await open(t, { a, m }).run(write, { ...PATIENT, key: "order" });
  const events = async () => JSON.stringify(await administer("mariadb", "m", "SHOW BINLOG EVENTS"));
  assert.doesNotMatch(await events(), /XA START/);
  await open(t, { m, a }, "early-unlock", "xa-in-binary-log").run(write, PATIENT);
  assert.match(await events(), /XA START/);
});

test("a MariaDB or MySQL that does not sync its commits is refused beside others, until it does", async (t) => {
  await administer("mariadb", "m", "SET GLOBAL innodb_flush_log_at_trx_commit = 2");
  const client = open(t, { a, m });
  await assertRefused(client, /m: .*set innodb_flush_log_at_trx_commit=1.*accept: \["lost-commits"\]/);
  await open(t, { m }).run(write, PATIENT);
  await open(t, { a, m }, "lost-commits").run(write, PATIENT);
  await administer("mariadb", "m", "SET GLOBAL innodb_flush_log_at_trx_commit = 1");
  await client.run(write, PATIENT);
});

test("a PostgreSQL with fsync=off is refused beside others", async (t) => {
  const sql = (text: string) => administer("postgres", "a", text);
  await sql("ALTER SYSTEM SET fsync = off");
  await sql("SELECT pg_reload_conf()");
  await until("the setting applies", async () => (await sql("SHOW fsync"))[0]!["fsync"] === "off");
  await assertRefused(open(t, { a, m }), /a: with fsync=off.*set fsync=on.*accept: \["lost-commits"\]/);
  await open(t, { a, m }, "lost-commits").run(write, PATIENT);
});
