/** Runs the parts of the lock's pages that need other programs: PostgreSQL, `etcdctl`, Curator and Apache ZooKeeper. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { Cluster } from "@quorate/testkit/cluster";
import { EtcdCluster } from "@quorate/testkit/peers/etcd";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";
import pg from "pg";
import { connect, type Quorate } from "quorate";

import { exampleOf, filesOf } from "./documented-code.ts";
import { InstalledPackage, ROOT } from "./installed-package.ts";

const GUIDE = "docs/guides/distributed-lock.md";
const REFERENCE = "docs/reference/lock-keys.md";

async function startQuorate(t: TestContext): Promise<string> {
  const cluster = new Cluster({ names: ["n1"], services: "etcd" });
  atEnd(t, () => cluster.stop());
  await cluster.start("n1");
  return cluster.etcd("n1");
}

async function startEtcd(t: TestContext): Promise<string> {
  const cluster = await EtcdCluster.start();
  atEnd(t, () => cluster.stop());
  return cluster.endpoint();
}

/** Returns the arguments of the `etcdctl` command below a heading. */
function etcdctlWords(heading: string, page: string): readonly string[] {
  return exampleOf(heading, page).trim().split(" ").slice(1);
}

/** Checks that another program waits for our lock `invoices`, and that we then wait for that program. */
async function takeTurns(
  t: TestContext,
  q: Quorate,
  start: () => Program,
  stop: (other: Program) => unknown,
): Promise<void> {
  const other = await q.lock("invoices", async () => {
    const program = start();
    atEnd(t, () => program.killed());
    // Java compiles its program first.
    await program.until("it waits", async () => (await q.locks("invoices"))[0]?.waiting === 1, 120_000);
    assert.equal(program.stdout, "");
    return program;
  });
  await other.prints(/\n/);
  assert.equal((await q.tryLock("invoices", () => {}, { shared: true })).isAcquired, false);
  const next = q.lock("invoices", () => "ours");
  await until("we wait", async () => (await q.locks("invoices"))[0]?.waiting === 1);
  stop(other);
  assert.equal(await next, "ours");
  await other.ended();
}

test("the guide's fencing token protects a table that already has rows", async (t) => {
  const [installed, postgres] = [new InstalledPackage(), new PostgresServer()];
  atEnd(t, () => installed.remove());
  atEnd(t, () => postgres.stop());
  const [address] = await Promise.all([startQuorate(t), installed.install(), postgres.start()]);
  fs.symlinkSync(path.join(ROOT, "node_modules/pg"), path.join(installed.directory, "node_modules/pg"));
  const url = Object.assign(new URL(postgres.url), { password: postgres.password });
  const db = new pg.Pool({ connectionString: url.href });
  atEnd(t, () => db.end());
  await db.query("CREATE TABLE reports (id int, body text); INSERT INTO reports VALUES (7, 'old text')");
  await db.query(exampleOf("Protect your writes with a fencing token", GUIDE));
  installed.write("report.ts", filesOf(GUIDE).get("report.ts")!);
  const command = `QUORATE_ENDPOINTS=${address} DATABASE_URL='${url.href}' node report.ts`;
  await installed.succeeds(command);
  assert.deepEqual((await db.query("SELECT body FROM reports")).rows, [{ body: "new text" }]);
  await db.query("UPDATE reports SET token = token + 1000");
  assert.match((await installed.shell(command)).stderr, /a newer holder has written this report/);
});

for (const [server, start] of [
  ["etcd", startEtcd],
  ["Quorate", startQuorate],
] as const) {
  test(`${server}: etcdctl takes turns with the client`, async (t) => {
    const address = await start(t);
    await using q = connect(address);
    // Without its script, `etcdctl` holds the lock until it is interrupted.
    const words = etcdctlWords("Share a lock with etcdctl or Curator", GUIDE).slice(0, -1);
    await takeTurns(
      t,
      q,
      () => new Etcdctl(address).talk(...words),
      (other) => other.signal("SIGINT"),
    );
  });

  test(`${server}: the documented rights are enough, and a refused lock does not harm the others`, async (t) => {
    const address = await start(t);
    const etcdctl = new Etcdctl(address);
    const setup = ["user add root:root", "user grant-role root root", "user add app:app", "role add app"];
    for (const line of [...setup, "user grant-role app app"]) await etcdctl.do(line.split(" "));
    const grant = etcdctlWords("Grant a user the rights", REFERENCE).map((word) =>
      word.replace(/v1\/$/, "v1/billing%2F"),
    );
    await etcdctl.do(grant);
    await etcdctl.do(["auth", "enable"]);
    await using q = connect(address, { user: "app", password: "app" });
    const calls = ["billing/1", "secrets", "billing/1", "billing/2"].map((name) => {
      const held = () => until(async () => name !== "billing/2" || (await q.locks("billing/1")).length === 0);
      return q.lock(name, held, { lockDelayMs: 1000 }).then(() => "held", String);
    });
    const [first, refused, ...others] = await Promise.all(calls);
    assert.deepEqual([first, ...others], ["held", "held", "held"]);
    assert.match(refused!, /permission denied/);
  });
}

for (const apache of ["3.8", undefined] as const) {
  test(`${apache ? "ZooKeeper" : "Quorate"}: Curator takes turns with the client, and no znode of a lock stays`, async (t) => {
    const server = new Ensemble({ size: 1, ...(apache && { apache }) });
    atEnd(t, () => server.stop());
    await server.start();
    await using q = connect(`zookeeper://${server.servers}`, { timeoutMs: 60_000 });
    const [, lockPath = ""] = /"(.*)"/.exec(exampleOf("Take part with Curator", REFERENCE))!;
    const java = ["-cp", "/usr/share/java/*", path.join(ROOT, "tests/java/CuratorMutex.java")];
    await takeTurns(
      t,
      q,
      () => new Program("java", [...java, server.servers, lockPath]),
      (other) => other.closeInput(),
    );
    const znodes = async () => Number(/Node count: (\d+)/.exec(await server.word(1, "srvr"))![1]);
    const before = await znodes();
    await Promise.all(Array.from({ length: 100 }, (_, n) => q.lock(`orders/${n}`, () => {})));
    // The servers look for empty containers once a minute.
    await until("the containers are deleted", async () => (await znodes()) < before, 200_000);
  });
}
