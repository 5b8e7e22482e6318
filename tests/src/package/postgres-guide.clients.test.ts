/** Follows docs/guides/postgres.md with the packed package. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { connect } from "quorate";
import { schemaStatements } from "quorate/schema";
import { Cluster } from "quorate/testing";

import { blocksOf, exampleOf, filesOf } from "./documented-code.ts";
import { InstalledPackage, WITH_TYPESCRIPT } from "./installed-package.ts";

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
  `${WITH_TYPESCRIPT} DATABASE_URL=${url} QUORATE_ENDPOINTS=${endpoints} node ${file}`;

for (const library of ["pg", "drizzle", "prisma"]) {
  test(`a transaction of ${library} commits only while its lock is held`, async () => {
    const [url, file] = [await server.addDatabase(library), `with-${library}.ts`];
    await server.sql("SET ROLE app; CREATE TABLE items (id int PRIMARY KEY, at timestamp)", library);
    installed.write("lost.ts", filesOf(GUIDE).get(file)!.replace("(lock) => {", "$& await q.breakLock(lock.name);"));
    assert.match((await installed.shell(node("lost.ts", url))).stderr, /QR001/);
    assert.equal(await server.sql("SELECT count(*) FROM items", library), "0");
    await installed.succeeds(node(file, url));
    assert.equal(await server.sql("SELECT count(*) FROM items", library), "1");
  });
}

test("the tables can be printed, applied or created in a migration, for a role that may create nothing", async () => {
  const url = await server.addDatabase("shop");
  await server.sql("ALTER DATABASE shop OWNER TO bank");
  const command = `${QUORATE} schema client ${url.replace("app:", "bank:")} --grant app`;
  for (const create of [
    () => installed.succeeds(`${command} --apply`),
    async () => server.sql(await installed.succeeds(command), "shop"),
    async () => {
      const migration = schemaStatements("client", url, { grant: "app" }).join(";\n");
      await Promise.all(Array.from({ length: 6 }, () => server.sql(migration, "shop")));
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

test("no command shows the password in an address", async () => {
  const url = (await server.addDatabase("hidden")).replace("secret", "hunter2");
  for (const words of [
    ...["kv get a", "kv compact", "lock ls", "lock run a true", "status", "file get /a"].map(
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
    ["flags/a", "once.schedule/last-run"],
  );
  assert.match((await installed.shell(node("report.ts", url, endpoints))).stderr, /a newer holder has written/);
  await server.sql(blocksOf(GUIDE).at(-1)!.code, "moving");
  await installed.succeeds(node("report.ts", url, endpoints));
});
