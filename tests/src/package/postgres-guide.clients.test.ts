/** Follows docs/guides/postgres.md with the packed package. */

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { until } from "@quorate/testkit/wait";
import pg from "pg";
import { connect, type Quorate } from "quorate";
import { schemaStatements } from "quorate/schema";
import { Cluster } from "quorate/testing";

import { blocksOf, blockWith, exampleOf, filesOf } from "./documented-code.ts";
import { COMMAND_MS, InstalledPackage } from "./installed-package.ts";
import { runBlock } from "./run-block.ts";

const GUIDE = "docs/guides/postgres.md";
const LOCK_GUIDE = "docs/guides/distributed-lock.md";
const QUORATE = "node_modules/.bin/quorate";
const [installed, server] = [new InstalledPackage(), new PostgresServer()];

before(async () => {
  await Promise.all([installed.install(), server.start()]);
  for (const name of ["pg", "drizzle-orm", "@prisma"]) {
    fs.symlinkSync(peerFile("orms", `node_modules/${name}`), path.join(installed.directory, "node_modules", name));
  }
  for (const [file, code] of [...filesOf(GUIDE), ...filesOf(LOCK_GUIDE)]) installed.write(file, code);
});
after(() => server.remove().then(() => installed.remove()));

const node = (file: string, url: string, endpoints = url): string =>
  `env DATABASE_URL=${url} QUORATE_ENDPOINTS=${endpoints} node ${file}`;

for (const library of ["pg", "drizzle", "prisma"]) {
  test(`a transaction of ${library} commits only while its lock is held`, async () => {
    const [url, file] = [await server.addDatabase(library), `with-${library}.ts`];
    await server.sql(
      "SET ROLE app; CREATE TABLE items (id int PRIMARY KEY, at timestamp); INSERT INTO items VALUES (100)",
      library,
    );
    installed.write("lost.ts", filesOf(GUIDE).get(file)!.replace("(lock) => {", "$& await q.breakLock(lock.name);"));
    assert.match((await installed.shell(node("lost.ts", url))).stderr, /QR001/);
    assert.equal(await server.sql("SELECT count(*) FROM items", library), "1");
    await installed.succeeds(node(file, url));
    assert.equal(await server.sql("SELECT count(*) FROM items", library), "2");
  });
}

for (const [library, send] of [
  ["pg", "db.query"],
  ["drizzle", "tx.execute"],
  ["prisma", "tx.$executeRawUnsafe"],
] as const) {
  test(`the guide's timeout ends a stalled transaction of ${library}, and the holder's process survives`, async (t) => {
    const name = `stalled_${library}`;
    const url = await server.addDatabase(name);
    await server.sql("SET ROLE app; CREATE TABLE items (id int PRIMARY KEY, at timestamp)", name);
    const limit = JSON.stringify(blockWith("SET LOCAL", GUIDE).replace("30s", "100ms"));
    // After its call of `fence`, the holder stalls until the test closes its input. The shortened timeout is set only
    // then, so that it cannot strike earlier on a busy machine.
    const stall = 'console.log("fenced"); for await (const _ of process.stdin);';
    const code = filesOf(GUIDE)
      .get(`with-${library}.ts`)!
      .replace(/^.*\.fence\(.*/m, (fence) => `${fence} await ${send}(${limit}); ${stall}`)
      .replace(/^await q\.lock.*^\}\)/ms, '$&.catch(() => console.log("rejected"))');
    const holder = installed.start(node(installed.write("stalled.ts", code), url));
    t.after(() => holder.killed());
    await holder.prints(/fenced/, COMMAND_MS);
    await using q = connect(url, { timeoutMs: COMMAND_MS });
    await q.breakLock("import");
    await q.lock("import", () => {});
    const { status, stdout, stderr } = await holder.complete("", COMMAND_MS);
    assert.deepEqual([status, stdout], [0, "fenced\nrejected\n"], stderr);
    assert.equal(await server.sql("SELECT count(*) FROM items", name), "0");
  });
}

test("the client's connections take the role that the pool's onConnect sets", async () => {
  const admin = JSON.stringify((await server.addDatabase("roles")).replace("app:", "bank:"));
  const code =
    blockWith("onConnect", GUIDE).replace("process.env.DATABASE_URL", admin) + exampleOf("Pass your pool", GUIDE);
  const { q, pool } = await runBlock<{ q: Quorate; pool: pg.Pool }>(code, { pg, connect });
  await q.put("a", "1");
  await Promise.all([q.close(), pool.end()]);
  assert.equal(
    await server.sql("SELECT tableowner FROM pg_tables WHERE schemaname = 'quorate_client'", "roles"),
    "app",
  );
});

test("PgBouncer accepts the guide's settings, and its second pool leads to the same keys", async (t) => {
  const url = await server.addDatabase("pooled");
  await using direct = connect(url);
  await direct.put("a", "1");
  const pooler = new PgBouncer(server);
  t.after(() => pooler.remove());
  // PgBouncer forgets its settings at a second `[pgbouncer]`, so the guide's lines continue the test kit's section.
  const settings = exampleOf("Go through PgBouncer", GUIDE).split("[pgbouncer]").toReversed().join("");
  await pooler.start(20, [settings.replaceAll("db1", new URL(url).hostname).replaceAll("shop", "pooled")]);
  await using q = connect(`${url.replace(new URL(url).host, new URL(pooler.url).host)}_locks`);
  assert.equal(await q.lock("import", () => q.get("a")), "1");
});

test("the reference's commands restore a dump beside a running client", async () => {
  const url = await server.addDatabase("dumped");
  await using q = connect(url);
  const login = `set -e; export PGHOST=${new URL(url).hostname} PGUSER=bank PGPASSWORD=${server.password}`;
  await q.put("a", "in the dump");
  await installed.succeeds(`${login}; pg_dump --format=custom --file=dumped.dump dumped`);
  await q.put("a", "later");
  const commands = exampleOf("Restoring a dump", "docs/reference/postgres.md").replaceAll("shop", "dumped");
  await installed.succeeds(`${login}; ${commands}`);
  assert.equal(await q.lock("import", () => q.get("a")), "in the dump");
});

test("the tables can be printed, applied or created in a migration, for a role that may create nothing", async () => {
  const url = await server.addDatabase("shop");
  await server.sql("ALTER DATABASE shop OWNER TO bank");
  const command = `${QUORATE} schema client ${url.replace("app:", "bank:")} --grant app`;
  for (const create of [
    () => installed.succeeds(`${command} --apply`),
    async () => server.sql(await installed.succeeds(command), "shop"),
    async () => {
      const pool = new pg.Pool({ connectionString: url.replace("app:", "bank:") });
      const migrate = () => runBlock(blockWith("schemaStatements", GUIDE), { pool });
      await Promise.all(Array.from({ length: 6 }, migrate));
      await pool.end();
    },
  ]) {
    assert.match((await installed.shell(node("hello.ts", url))).stderr, /quorate schema client/);
    await create();
    assert.equal(await installed.succeeds(node("hello.ts", url)), "my turn\n");
    await server.sql("DROP SCHEMA quorate_client CASCADE", "shop");
  }
  assert.throws(() => schemaStatements("client", "mysql://db/shop"), /only a postgres: database/);
  assert.throws(() => schemaStatements("client", url, { grants: "app" } as never), TypeError);
});

test("a client that is not closed keeps its process alive only while a call waits", async (t) => {
  const url = await server.addDatabase("alive");
  installed.write(
    "alive.js",
    `const q = (await import("quorate")).connect();
    await Promise.all([q.register("web", "a:80"), q.discover("web"), q.live("flags/"), q.lock("job", () => {})]);
    const changes = await q.watch("stop");
    setTimeout(() => console.log("waiting"), 500).unref();
    await changes.next();`,
  );
  const program = installed.start(node("alive.js", url));
  t.after(() => program.killed());
  await program.prints(/waiting/);
  await using q = connect(url);
  await q.put("stop", "");
  assert.equal(await program.ended(), 0, program.stderr);
});

test("kv and lock work on PostgreSQL", async (t) => {
  const prefix = `env QUORATE_ENDPOINTS=${await server.addDatabase("commands")} ${QUORATE}`;
  const quorate = (words: string): Promise<string> => installed.succeeds(`${prefix} ${words}`);
  const { revision } = JSON.parse(await quorate("kv put flags/a on --json"));
  const watch = installed.start(`${prefix} kv watch flags/ --prefix --rev ${revision}`);
  t.after(() => watch.killed());
  await quorate("kv put flags/b off");
  assert.equal(await quorate("kv get flags/ --prefix --limit 1"), "flags/a\ton\n");
  assert.equal(await quorate("kv del flags/ --prefix"), "2 keys deleted\n");
  assert.equal(await quorate(`kv get flags/a --rev ${revision}`), "on\n");
  await watch.prints(/^put\tflags\/a\ton\n.*delete\tflags\/b\n/s);
  assert.equal(await watch.terminate(), 0);
  const job = `sh -c '${QUORATE} lock ls && ${QUORATE} lock check $QUORATE_SEQUENCER'`;
  assert.match(await quorate(`lock run backup -- ${job}`), /backup +exclusive.* is valid/s);
});

test("quorate jobs and the guide's health check notice a job that has failed, and one that is overdue", async () => {
  const url = await server.addDatabase("jobs");
  await using q = connect(url, { logger: { debug() {}, info() {}, warn() {}, error() {} } });
  const code = blockWith("function jobProblems", "docs/guides/cron-job.md").replace(
    /^console.*/m,
    "const problems = await jobProblems();",
  );
  const problems = async () => (await runBlock<{ problems: string[] }>(code, { q })).problems;
  void q.every("cleanup", 2 ** 50, () => {});
  void q.every("yearly", { cron: "0 4 1 1 *" }, () => {});
  await until(async () => (await q.jobs({ prefix: "" })).length === 2);
  assert.deepEqual(await problems(), []);
  void q.every("report", 2 ** 50, () => assert.fail("no paper"), { value: "web-1" });
  await q.put(
    "__quorate/jobs/v1/definitions/forgotten",
    JSON.stringify({ name: "forgotten", schedule: 60_000, since: Date.now() - 180_000 }),
  );
  await until(async () => (await problems()).join() === "forgotten: overdue,report: failed");
  const listed = await installed.succeeds(`${QUORATE} jobs --endpoints ${url}`);
  assert.match(
    listed,
    /^forgotten +every 1 min +no run yet .* \(\d+ min \d+ s ago\)\nreport .*1970\S+ +failed +\d+ m?s +web-1 .* no paper$/m,
  );
  let runs = 0;
  void q.every("busy", 50, ({ signal }) => runs++ === 0 || once(signal, "abort"));
  await until(() => runs === 2);
  assert.match(
    await installed.succeeds(`${QUORATE} jobs busy --endpoints ${url}`),
    /^busy .* succeeded .*\n .* running /m,
  );
  await installed.succeeds(`${QUORATE} jobs --retire forgotten --endpoints ${url}`);
  assert.deepEqual(JSON.parse(await installed.succeeds(`${QUORATE} jobs f --json --endpoints ${url}`)), []);
});

test("no command shows the password in an address", async () => {
  const url = (await server.addDatabase("hidden")).replace("secret", "hunter2");
  for (const words of [
    ...["kv get a", "kv compact", "lock ls", "jobs", "lock run a true", "status", "file get /a"].map(
      (each) => `${each} --endpoints ${url}`,
    ),
    ...["kv get a", "status"].map((each) => `${each} --endpoints ${url.replace("postgres", "jdbc:postgresql")}`),
    `kv get a --endpoints ${url.replace("@", "/@")}`,
    `kv get a --endpoint=${url}`,
    `status ${url}`,
    `schema client ${url} --apply`,
    `schema ${url} client`,
  ]) {
    const { status, stdout, stderr } = await installed.shell(`${QUORATE} ${words}`);
    assert.notEqual(status, 0, words);
    assert.doesNotMatch(stdout + stderr, /hunter2|^ +at /m);
  }
  assert.match(
    (await installed.shell(`${QUORATE} lock run a true --endpoints memory://a`)).stderr,
    /only inside one process/,
  );
});

test("an application moves to a cluster with its keys, its schedule and its fenced table", async () => {
  const url = await server.addDatabase("moving");
  const column = exampleOf("Protect your writes with a fencing token", LOCK_GUIDE);
  await server.sql(`SET ROLE app; CREATE TABLE reports AS SELECT 7 AS id, '' AS body; ${column}`, "moving");
  await installed.succeeds(node("report.ts", url));
  const old = connect(url);
  await old.put("flags/a", "on");
  await old.register("web", "a:80");
  await old.every("once", 2 ** 50, () => void old.close());
  await old.close();

  await using cluster = await Cluster.start({ nodes: 1 });
  const endpoints = cluster.endpoints.join(",");
  await installed.succeeds(node("copy-keys.ts", url, endpoints));
  const keys = await cluster.connect().list({ prefix: "" });
  assert.deepEqual(
    keys.map(({ key }) => key),
    ["flags/a"],
  );
  assert.equal((await cluster.connect().jobs("once"))[0]?.lastRun?.outcome, "succeeded");
  assert.match((await installed.shell(node("report.ts", url, endpoints))).stderr, /a newer holder has written/);
  await server.sql(blocksOf(GUIDE).at(-1)!.code, "moving");
  await installed.succeeds(node("report.ts", url, endpoints));
});
