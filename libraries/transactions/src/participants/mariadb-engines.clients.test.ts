/** What storage engines other than InnoDB do with prepared branches. Needs Debian's plugins for RocksDB and Spider. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { until } from "@quorate/testkit/wait";
import mysql, { type RowDataPacket } from "mysql2/promise";

import { addressOf, PooledClient, type Stock } from "../enlist/pools.fixture.ts";
import { checkAt } from "../observer.fixture.ts";
import { admin, connectAdmin, countItems, onlyMariaDb, rows, server } from "./mariadb.fixture.ts";

function connect({ adminUrl, password }: MariaDbServer): Promise<mysql.Connection> {
  return mysql.createConnection(adminUrl.replace("@", `:${password}@`));
}

/** Prepares the branch `x` without Quorate, and waits until the server has closed its session. */
async function prepareByHand(...statements: readonly string[]): Promise<void> {
  const session = await connect(server);
  for (const each of ["XA START 'x'", ...statements, "XA END 'x'", "XA PREPARE 'x'"]) {
    await session.query(each);
  }
  await session.end();
  await until("the session is closed", async () => {
    const text = `SELECT id FROM information_schema.processlist WHERE id = ${session.threadId}`;
    return (await rows(text)).length === 0;
  });
}

async function restart(...settings: readonly string[]): Promise<void> {
  await admin.end();
  await server.kill();
  await server.start(settings);
  await connectAdmin();
}

async function createNotes(t: TestContext, options: string): Promise<void> {
  await admin.query(`CREATE TABLE notes (id int PRIMARY KEY, count int) ${options}`);
  t.after(() => admin.query("DROP TABLE notes"));
}

/** Asserts that both the first check and a run refuse the database because of the table `notes`. */
async function assertRefused(engine: string): Promise<void> {
  const refusal = new RegExp(`the table notes is a table of ${engine}, and only InnoDB`);
  const { url, password } = server;
  assert.match(await checkAt(url, password), refusal);
  const transactions = new PooledClient<Stock>({ stock: addressOf(server) });
  const work = transactions.run((tx) => tx.stock.query("DELETE FROM notes"));
  try {
    await assert.rejects(work, refusal);
  } finally {
    await transactions.close();
  }
}

async function supportsXa(engine: string): Promise<boolean> {
  const [found] = await rows(`SELECT xa FROM information_schema.engines WHERE engine = '${engine}'`);
  return found?.["xa"] === "YES";
}

test("Aria keeps the rows of a prepared branch after its rollback, and is refused", onlyMariaDb, async (t) => {
  await createNotes(t, "ENGINE=Aria");
  const statements = ["XA START 'x'", "INSERT INTO notes VALUES (1, 1)", "XA END 'x'"];
  for (const each of [...statements, "XA PREPARE 'x'", "XA ROLLBACK 'x'"]) await admin.query(each);
  assert.equal((await rows("SELECT * FROM notes")).length, 1);
  await assertRefused("Aria");
});

test("MyRocks loses the row locks of a prepared branch in a crash, and is refused", onlyMariaDb, async (t) => {
  const plugin = "--plugin-load-add=ha_rocksdb";
  await restart(plugin);
  assert.ok(await supportsXa("ROCKSDB"), "MyRocks claims XA; its package is mariadb-plugin-rocksdb");
  await createNotes(t, "ENGINE=RocksDB");
  await admin.query("INSERT INTO notes VALUES (1, 100)");
  await admin.query("INSERT INTO items VALUES ('lamp', 100)");
  await prepareByHand(
    "UPDATE notes SET count = count - 30 WHERE id = 1",
    "UPDATE items SET count = count - 30 WHERE name = 'lamp'",
  );
  const addTo = (table: string) => {
    const limits = "rocksdb_lock_wait_timeout = 1, innodb_lock_wait_timeout = 0";
    return admin.query(`SET STATEMENT ${limits} FOR UPDATE ${table} SET count = count + 5`);
  };
  await assert.rejects(addTo("notes"), { code: "ER_LOCK_WAIT_TIMEOUT" });
  await restart(plugin);
  await assert.rejects(addTo("items"), { code: "ER_LOCK_WAIT_TIMEOUT" });
  await addTo("notes");
  await admin.query("XA COMMIT 'x'");
  // The prepared branch has lost its lock, so its commit has overwritten the other session's update.
  assert.deepEqual(await rows("SELECT count FROM notes"), [{ count: 70 }]);
  await assertRefused("ROCKSDB");
});

test("Spider leaves the remote part of a committed branch in doubt, and is refused", onlyMariaDb, async (t) => {
  const remote = new MariaDbServer();
  t.after(() => remote.remove());
  await remote.start();
  const there = await connect(remote);
  there.on("error", () => {});
  await there.query("CREATE TABLE notes (id int PRIMARY KEY, count int) ENGINE=InnoDB");
  await admin.query("INSTALL SONAME 'ha_spider'");
  assert.ok(await supportsXa("SPIDER"));
  const { hostname, port } = new URL(remote.url);
  const link = `wrapper "mysql", host "${hostname}", port "${port}", user "admin", password "${remote.password}", database "bank", table "notes"`;
  await createNotes(t, `ENGINE=Spider COMMENT='${link}'`);
  await prepareByHand("INSERT INTO items VALUES ('lamp', 1)", "INSERT INTO notes VALUES (1, 1)");
  await admin.query("XA COMMIT 'x'");
  assert.deepEqual([await countItems(), await rows("XA RECOVER")], [1, []]);
  const count = async (text: string) => (await there.query<RowDataPacket[]>(text))[0].length;
  assert.deepEqual([await count("SELECT * FROM notes"), await count("XA RECOVER")], [0, 1]);
  await there.end();
  await assertRefused("SPIDER");
});
