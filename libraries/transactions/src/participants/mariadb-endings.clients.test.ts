/** Statements and errors that end a transaction of MariaDB or MySQL in the middle of a run. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";
import mysql from "mysql2/promise";

import { Administration } from "../administration.ts";
import type { DistributedTransaction } from "../client/index.ts";
import { addressOf, PooledClient, query, send, type Stock } from "../enlist/pools.fixture.ts";
import { newId, newTx } from "../observer.fixture.ts";
import { collecting } from "../services.fixture.ts";
import {
  admin,
  alice,
  connectAdmin,
  countItems,
  limits,
  participant,
  prepared,
  rows,
  server,
  transactions,
  withOneConnection,
} from "./mariadb.fixture.ts";

const LAMP = "INSERT INTO items VALUES ('lamp', 1)";
/** The last two fail, but only after their implicit commit. */
const ENDINGS = [
  "/* a library */ COMMIT",
  "COMMIT AND CHAIN",
  "BEGIN",
  "CALL commits()",
  "LOCK TABLES items WRITE",
  "TRUNCATE other",
  "CREATE TABLE IF NOT EXISTS other (id int)",
  "CREATE TABLE items (id int)",
  "TRUNCATE missing",
];
const EARLY = { code: "participant", outcome: "unknown", message: /^stock: .* writes there may be committed/ };

const PATIENT = { timeoutMs: 60_000 };
const NO_LOG = ["--skip-log-bin"];
const LOG = ["--log-bin=log", "--server-id=1", "--sync-binlog=1"];
let settings: string | undefined;

/** Restarts the server with these settings, unless it has them. */
async function use(...wanted: readonly string[]): Promise<void> {
  if (settings === wanted.join()) return;
  if (settings === undefined) {
    await admin.query("CREATE TABLE other (id int)");
    await admin.query("CREATE PROCEDURE commits() BEGIN COMMIT; START TRANSACTION; END");
  }
  settings = wanted.join();
  await admin.end();
  await server.stop();
  await server.start(wanted);
  await connectAdmin();
  await until("the dead connections are gone", () => participant.inDoubt());
  await transactions.run(async () => {}, PATIENT);
}

/** Returns a client in which `stock` is not the last database. */
function withStockFirst(t: TestContext): PooledClient {
  const client = new PooledClient({
    stock: addressOf(server),
    last: addressOf(server).replace("3306/bank", "3306/last"),
  });
  t.after(() => client.close());
  return client;
}

test("a database that is not last refuses every statement that would commit its branch alone", async (t) => {
  await use(...NO_LOG);
  await admin.query("CREATE DATABASE last");
  await admin.query("GRANT ALL ON last.* TO bank");
  const client = withStockFirst(t);
  for (const text of ENDINGS) {
    const work = client.run((tx) => query(tx, "stock", LAMP).then(() => query(tx, "stock", text)));
    await assert.rejects(work, { code: "ER_XAER_RMFAIL" });
  }
  assert.equal(await countItems(), 0);
});

test("without a binary log the last database refuses them too, and still has temporary tables", async () => {
  // MySQL allows temporary tables in an XA transaction only with this setting.
  await use(...NO_LOG, "--loose-xa-detach-on-prepare=OFF");
  for (const text of ENDINGS) {
    const work = transactions.run(async ({ stock, http }) => {
      await http("alice").add(-1);
      await stock.query(LAMP);
      await stock.query(text);
    });
    await assert.rejects(work, { code: "ER_XAER_RMFAIL" });
  }
  assert.deepEqual([await countItems(), alice.balance], [0, 100]);
  await transactions.run(async ({ stock }) => {
    await stock.query("CREATE TEMPORARY TABLE scratch AS SELECT 'lamp' AS name");
    await stock.query("INSERT INTO items SELECT name, 1 FROM scratch");
    await stock.query("DROP TEMPORARY TABLE scratch");
  });
  assert.equal(await countItems(), 1);
});

test("with a binary log, such a statement is reported, is never retried, and nothing after it commits", async () => {
  await use(...LOG);
  for (const text of ENDINGS) {
    for (const isThrowing of [false, true]) {
      let attempts = 0;
      const work = transactions.run(async ({ stock, http }) => {
        attempts++;
        await http("alice").add(-1);
        await stock.query(LAMP);
        await stock.query(text).catch(() => {});
        await stock.query("INSERT INTO items VALUES ('chair', 1)").catch(() => {});
        if (isThrowing) throw new RangeError("sold out");
      });
      await assert.rejects(work, EARLY);
      const names = (await rows("SELECT name FROM items")).map(({ name }) => name);
      assert.deepEqual([attempts, names, alice.balance, alice.prepared.size], [1, ["lamp"], 100, 0], text);
      await admin.query("DELETE FROM items");
    }
  }
});

test("after an implicit commit that the server's status shows, further statements are refused", async () => {
  await use(...LOG);
  const work = transactions.run(async ({ stock }) => {
    await stock.query("CREATE TABLE IF NOT EXISTS other (id int)");
    await stock.query(LAMP);
    await stock.query("DROP TABLE other");
  });
  await assert.rejects(work, EARLY);
  assert.equal(await countItems(), 0);
});

test("an implicit commit is reported even if a timeout or a lost connection ends the attempt", async (t) => {
  await use(...LOG);
  const reader = await mysql.createConnection(addressOf(server));
  t.after(() => reader.end());
  await reader.query("BEGIN");
  await reader.query("SELECT * FROM other");
  let attempts = 0;
  const stopping = new AbortController();
  const truncating = transactions.run(
    async ({ stock }) => {
      await stock.query(LAMP);
      await stock.query("TRUNCATE other");
    },
    { ...PATIENT, signal: stopping.signal },
  );
  await until("TRUNCATE waits for the reader", async () => (await countItems()) === 1);
  stopping.abort();
  await assert.rejects(truncating, EARLY);
  const cut = transactions.run(async ({ stock }) => {
    await stock.query(`INSERT INTO items VALUES ('chair ${++attempts}', 1)`);
    await stock.query("BEGIN");
    await admin.query(`KILL ${stock.threadId}`);
    await stock.query("SELECT 1");
  }, PATIENT);
  await assert.rejects(cut, EARLY);
  assert.deepEqual([attempts, await countItems()], [1, 2]);
});

test("if the server crashes after an implicit commit, a retry waits for its answer, and otherwise the log has it", async (t) => {
  await use(...LOG);
  const lines: { err?: unknown }[] = [];
  const client = new PooledClient<Stock>({ stock: addressOf(server) }, { logger: collecting(lines) });
  t.after(() => client.close());
  const [crashed, names] = [Promise.withResolvers<void>(), [] as string[]];
  const runs = [true, false].map((retry) =>
    client
      .run(
        async ({ stock }) => {
          await stock.query(`INSERT INTO items VALUES ('${retry}', 1)`);
          await stock.query("BEGIN");
          names.push(String(retry));
          await crashed.promise;
          await stock.query("SELECT 1");
        },
        { ...PATIENT, retry },
      )
      .catch((error) => Object(error).outcome),
  );
  await until("both have committed early", () => names.length === 2);
  admin.destroy();
  await server.kill();
  crashed.resolve();
  assert.notEqual(await runs[1], "unknown");
  await server.start(LOG);
  await connectAdmin();
  assert.deepEqual([await runs[0], names.length], ["unknown", 2]);
  await until("the other is logged", () => lines.some(({ err }) => EARLY.message.test(Object(err).message)));
  await until("the dead connections are gone", () => participant.inDoubt());
});

test("an implicit commit whose process has died is logged by the next one, and listed until it is acknowledged", async (t) => {
  await use(...LOG);
  const administration = new Administration({ stock: addressOf(server) });
  t.after(() => administration.close());
  await admin.query("DELETE FROM quorate_bank.branches");
  let id = "";
  const work = transactions.run(async (tx) => {
    id = `${tx.id}.stock`;
    await tx.stock.query(LAMP);
    await tx.stock.query("TRUNCATE other");
  }, PATIENT);
  // The rows are the same as if this process had not lived to see the error.
  await assert.rejects(work, EARLY);
  const listed = async () => (await administration.list()).transactions.map(({ tx, branches }) => [tx, branches]);
  assert.deepEqual(await listed(), [[id, [{ participant: "stock", state: "contrary" }]]]);
  const lines: { tx?: string; err?: unknown }[] = [];
  const next = new PooledClient<Stock>({ stock: addressOf(server) }, { logger: collecting(lines) });
  t.after(() => next.close());
  await until("it is logged", () => lines.some(({ tx, err }) => tx === id && EARLY.message.test(Object(err).message)));
  await administration.acknowledge(id);
  assert.deepEqual(await listed(), []);
});

for (const [kind, own] of Object.entries({ "an ordinary": LOG, "an XA": NO_LOG, "a prepared": NO_LOG }))
  test(`the rollback of ${kind} transaction reports a write to a MyISAM table that was created later`, async (t) => {
    await use(...own);
    await admin.query("CREATE DATABASE IF NOT EXISTS last");
    await admin.query("GRANT ALL ON last.* TO bank");
    await admin.query("CREATE TABLE IF NOT EXISTS last.other (id int)");
    const client = kind === "a prepared" ? withStockFirst(t) : new PooledClient({ stock: addressOf(server) });
    t.after(() => client.close());
    const abort = (sql: string) =>
      client.run(async (tx) => {
        await query(tx, "stock", sql);
        if (kind !== "a prepared") throw new RangeError("sold out");
        // A refusal's row makes the decision fail, after the other branch has been prepared.
        await admin.query(`INSERT INTO quorate_last.branches (branch, state) VALUES ('${tx.id}.last', 'refused')`);
      }, PATIENT);
    await assert.rejects(abort(LAMP), (error) => Object(error).outcome !== "unknown");
    await admin.query("CREATE TABLE late (id int) ENGINE=MyISAM");
    t.after(() => admin.query("DROP TABLE late"));
    await assert.rejects(abort("INSERT INTO late VALUES (1)"), { outcome: "unknown", message: /^stock: .*InnoDB/ });
    assert.equal((await rows("SELECT * FROM late")).length, 1);
    await assert.rejects(abort("SELECT 1"), { outcome: "never", message: /the table late is a table of MyISAM/ });
  });

for (const [kind, own] of Object.entries({ "an ordinary": LOG, "an XA": NO_LOG }))
  for (const event of ["a deadlock", "a lost connection"])
    test(`${event} in ${kind} transaction hides no write to a MyISAM table, and causes no retry`, async (t) => {
      await use(...own);
      const client = new PooledClient({ stock: addressOf(server) });
      t.after(() => client.close());
      await client.run((tx) => query(tx, "stock", "INSERT INTO items VALUES ('a', 0), ('b', 0)"), PATIENT);
      await admin.query("CREATE TABLE late (id int) ENGINE=MyISAM");
      t.after(() => admin.query("DROP TABLE late"));
      let [attempts, locked] = [0, 0];
      const run = (first: string, second: string) => {
        const work = async (tx: DistributedTransaction): Promise<void> => {
          attempts++;
          await query(tx, "stock", "INSERT INTO late VALUES (1)");
          await query(tx, "stock", `UPDATE items SET count = 1 WHERE name = '${first}'`);
          locked++;
          await until("both rows are locked", () => locked >= 2);
          if (event === "a deadlock") await query(tx, "stock", `UPDATE items SET count = 1 WHERE name = '${second}'`);
          else if (first === "a") await query(tx, "stock", "KILL connection_id()");
        };
        return client.run(work, { ...PATIENT, retry: true });
      };
      const runs = [run("a", "b"), run("b", "a")];
      await Promise.allSettled(runs);
      await assert.rejects(Promise.all(runs), { outcome: "unknown", message: /InnoDB/ });
      assert.deepEqual([attempts, (await rows("SELECT * FROM late")).length], [2, 2]);
    });

test("with a binary log, a run leaves only its decision, and may be read-only", async () => {
  await use(...LOG);
  await admin.query("DELETE FROM quorate_bank.branches");
  await transactions.run(({ stock }) => stock.query(LAMP), PATIENT);
  await transactions.run(({ stock }) => stock.query("SELECT 1"), { with: { stock: { accessMode: "read only" } } });
  assert.deepEqual(await rows("SELECT state FROM quorate_bank.branches"), [{ state: "decides" }]);
});

for (const [kind, own] of Object.entries({ "an ordinary": LOG, "an XA": NO_LOG }))
  test(`a statement that was already queued behind a deadlock's victim in ${kind} transaction commits nothing`, async () => {
    await use(...own);
    await admin.query("INSERT INTO items VALUES ('a', 0), ('b', 0)");
    let locked = 0;
    const both = (first: string, second: string) =>
      transactions.run(
        async ({ stock }) => {
          const update = (name: string) => stock.query(`UPDATE items SET count = count + 1 WHERE name = '${name}'`);
          await update(first);
          locked++;
          await until("both rows are locked", () => locked >= 2);
          await Promise.allSettled([update(second), stock.query(`INSERT INTO items VALUES ('after ${first}', 1)`)]);
        },
        { retry: false },
      );
    const results = await Promise.allSettled([both("a", "b"), both("b", "a")]);
    const reasons = results.flatMap((result) => (result.status === "rejected" ? String(result.reason) : []));
    assert.match(reasons.join(), /Deadlock found/);
    assert.deepEqual([reasons.length, await countItems()], [1, 3]);
  });

test("an XA branch that is a deadlock's victim is rolled back, although the server refuses its XA END", async () => {
  await admin.query("INSERT INTO items VALUES ('a', 0), ('b', 0)");
  const patient = { lockMs: 60_000, idleMs: 60_000 };
  const [one, two] = [await participant.begin(newTx(), patient), await participant.begin(newTx(), patient)];
  const update = "UPDATE items SET count = 1 WHERE name =";
  await Promise.all([send(one, `${update} 'a'`), send(two, `${update} 'b'`)]);
  const results = await Promise.allSettled([send(one, `${update} 'b'`), send(two, `${update} 'a'`)]);
  await Promise.all([one.settle("aborted"), two.settle("aborted")]);
  const reasons = results.flatMap((result) => (result.status === "rejected" ? String(result.reason) : []));
  assert.match(reasons.join(), /Deadlock found/);
  assert.deepEqual(await rows("SELECT name FROM items WHERE count > 0"), []);
});

test("a row that has changed since the snapshot causes a retry, and is not taken for a commit", async (t) => {
  if ((await rows("SHOW VARIABLES LIKE 'innodb_snapshot_isolation'")).length === 0)
    return t.skip("this server has no innodb_snapshot_isolation, so it never refuses such a row");
  await admin.query(LAMP);
  let attempts = 0;
  await transactions.run(async ({ stock }) => {
    await stock.query("SELECT * FROM items");
    if (++attempts === 1) await admin.query("UPDATE items SET count = 2");
    await stock.query("SET STATEMENT innodb_snapshot_isolation = ON FOR UPDATE items SET count = count + 1");
  });
  assert.deepEqual([attempts, await rows("SELECT count FROM items")], [2, [{ count: 3 }]]);
});

test("the session's completion_type leaves no transaction open, and autocommit is on again", async (t) => {
  await use(...LOG);
  await admin.query("SET GLOBAL completion_type = 'CHAIN'");
  t.after(() => admin.query("SET GLOBAL completion_type = 'NO_CHAIN'"));
  const single = withOneConnection(t);
  for (const end of ["commit", "rollback"]) {
    const branch = await single.begin(newId(), limits);
    await (end === "commit" ? branch.commit() : branch.settle("aborted"));
    await branch.link.send(`INSERT INTO items VALUES ('${end}', 1)`);
    assert.equal((await rows(`SELECT 1 FROM items WHERE name = '${end}'`)).length, 1);
  }
});

for (const [kind, own] of Object.entries({ "an ordinary": LOG, "an XA": NO_LOG }))
  test(`a lock timeout that rolls back ${kind} transaction is not taken for a commit, even if it is ignored`, async () => {
    await use(...own, "--innodb-rollback-on-timeout");
    await admin.query("BEGIN");
    await admin.query(LAMP);
    const work = transactions.run(
      async ({ stock }) => {
        await stock.query("INSERT INTO items VALUES ('chair', 1)");
        await stock.query("SET innodb_lock_wait_timeout = 1");
        await stock.query(LAMP).catch(() => {});
        await stock.query("INSERT INTO items VALUES ('table', 1)");
      },
      { retry: false },
    );
    await assert.rejects(work, /Lock wait timeout/);
    await admin.query("ROLLBACK");
    assert.equal(await countItems(), 0);
  });

for (const [kind, own] of Object.entries({ with: LOG, without: NO_LOG }))
  test(`${kind} a binary log, every acknowledged commit survives a crash, and leaves nothing prepared`, async () => {
    const crash = async (): Promise<void> => {
      admin.destroy();
      await server.kill();
      await server.start(own);
      await connectAdmin();
    };
    await use(...own);
    await transactions.run(({ stock }) => stock.query("INSERT INTO items VALUES ('decided', 1)"));
    await crash();
    assert.deepEqual([await countItems(), await rows("XA RECOVER")], [1, []]);
    await until("the dead connections are gone", () => participant.inDoubt());
    await (await prepared(`${newId()}.memory`)).settle("committed");
    await crash();
    assert.deepEqual([await countItems(), await rows("XA RECOVER")], [2, []]);
  });
