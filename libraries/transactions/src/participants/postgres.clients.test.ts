/** Surprising behaviour of PostgreSQL, and the resulting outcome of the transaction. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, beforeEach, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { branchId, parseTxId } from "@quorate/commit/ledger";
import { messageOf } from "@quorate/kernel";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";
import pg from "pg";

import type { DistributedTransaction, Transactions } from "../client/index.ts";
import { addressOf, type Orders, PooledClient, send } from "../enlist/pools.fixture.ts";
import { checkAt, newId, newTx, Observer } from "../observer.fixture.ts";
import { Account, collecting } from "../services.fixture.ts";
import { candidatesOf } from "./directory.ts";
import { openParticipant } from "./open.ts";
import { PostgresParticipant } from "./postgres.ts";

const server = new PostgresServer();
const alice = new Account(100);
const limits = { lockMs: 1000, idleMs: 5000 };
let observer: Observer;
let transactions: Transactions<Orders>;
/** A client in which another database of the server decides, so that `orders` has to prepare. */
let preparing: Transactions<Orders>;
let participant: PostgresParticipant;

before(async () => {
  await server.start();
  await alice.start();
  const { url, password } = server;
  observer = new Observer({ orders: addressOf(server), alice: alice.url });
  await observer.directory.check("orders");
  transactions = new PooledClient<Orders>(
    { orders: addressOf(server) },
    { participants: { alice: alice.url }, retry: true, logger: collecting([]) },
  );
  const both = { orders: addressOf(server), last: addressOf(server).replace(/bank$/, "postgres") };
  preparing = new PooledClient<Orders>(both, { participants: { alice: alice.url }, logger: collecting([]) });
  await preparing.run(async () => {});
  participant = new PostgresParticipant({ name: "orders", url, password, connections: 4 });
  await query("CREATE TABLE items (name text PRIMARY KEY, count int)");
});

beforeEach(async () => {
  await query("DELETE FROM items");
  alice.balance = 100;
});

after(async () => {
  await participant.close();
  await Promise.all([transactions.close(), preparing.close()]);
  await observer.stop();
  await alice.stop();
  await server.remove();
});

/** Runs statements one by one in one session. */
async function query(...texts: readonly string[]): Promise<pg.QueryResult> {
  const connectionString = server.url.replace("@", `:${server.password}@`);
  const client = new pg.Client({ connectionString });
  client.on("error", () => {});
  await client.connect();
  try {
    let result: pg.QueryResult | undefined;
    for (const text of texts) result = await client.query(text);
    return result!;
  } finally {
    await client.end();
  }
}

async function countItems(): Promise<number> {
  return Number((await query("SELECT count(*) FROM items")).rows[0].count);
}

function untilNothingIsPrepared(): Promise<unknown> {
  return until("nothing is prepared", async () => {
    return (await query("SELECT FROM pg_prepared_xacts")).rowCount === 0;
  });
}

test("PREPARE TRANSACTION of a failed transaction returns ROLLBACK without an error, and the transaction aborts", async () => {
  const client = new pg.Client({ connectionString: server.url.replace("@", `:${server.password}@`) });
  await client.connect();
  await client.query("BEGIN");
  await assert.rejects(client.query("SELECT 1/0"));
  assert.equal((await client.query("PREPARE TRANSACTION 'x'")).command, "ROLLBACK");
  await client.end();

  const work = preparing.run(async (tx) => {
    await tx.http("alice").add(-1);
    await tx.orders.query("INSERT INTO items VALUES ('lamp', 1)");
    await tx.orders.query("SELECT 1/0").catch(() => {});
  });
  await assert.rejects(work, /current transaction is aborted/);
  assert.deepEqual([await countItems(), alice.balance], [0, 100]);
});

test("a transaction that the application has ended itself is not regarded as prepared", async () => {
  const work = transactions.run(async (tx) => {
    await tx.http("alice").add(-1);
    await tx.orders.query("ROLLBACK").catch(() => {});
  });
  await assert.rejects(work, /the application has ended the transaction/);
  assert.equal(alice.balance, 100);
});

test("the name of a prepared transaction has no character that a driver removes", async () => {
  const tx = newTx();
  const branch = await participant.begin(tx, limits);
  await branch.prepare();
  const { rows } = await query("SELECT gid FROM pg_prepared_xacts");
  assert.deepEqual(rows, [{ gid: branchId(tx, "orders") }]);
  // The name may contain only characters that the npm package `postgres` does not remove.
  assert.match(rows[0]!.gid, /^[\w.-]+$/);
  await branch.settle("aborted");
});

test("a name that is used twice is refused by the database", async () => {
  const tx = newTx();
  const [first, second] = [await participant.begin(tx, limits), await participant.begin(tx, limits)];
  await first.prepare();
  await assert.rejects(second.prepare(), /lock timeout|already in use/);
  await second.settle("aborted");
  await first.settle("committed");
  assert.deepEqual([...(await participant.committed([tx]))], [tx]);
});

test("a prepared transaction that waits for a missing standby cannot be rolled back until the wait ends", async () => {
  await query("ALTER SYSTEM SET synchronous_standby_names = 's1'", "SELECT pg_reload_conf()");
  await pause(200);
  const work = preparing.run(
    async (tx) => {
      await tx.http("alice").add(-1);
      await tx.orders.query("INSERT INTO items VALUES ('lamp', 1)");
    },
    { timeoutMs: 1000 },
  );
  await assert.rejects(work, /time limit/);
  const [{ gid }] = (await query("SELECT gid FROM pg_prepared_xacts")).rows;
  await assert.rejects(query(`SET synchronous_commit = local`, `ROLLBACK PREPARED '${gid}'`), { code: "55000" });
  await query("ALTER SYSTEM RESET synchronous_standby_names", "SELECT pg_reload_conf()");
  await untilNothingIsPrepared();
  assert.deepEqual([await countItems(), alice.balance], [0, 100]);
});

test("a prepare or commit succeeds with a warning if its wait for the standby is cancelled", async (t) => {
  const cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
  const cancelled = async <T>(waiting: Promise<T>): Promise<T> => {
    let hasEnded = false;
    void Promise.allSettled([waiting]).then(() => (hasEnded = true));
    await until("the wait ends", () => query(cancel).then(() => hasEnded));
    return waiting;
  };
  const reload = "SELECT pg_reload_conf()";
  const reset = () => query("ALTER SYSTEM RESET synchronous_standby_names", reload);
  t.after(reset);
  await query("ALTER SYSTEM SET synchronous_standby_names = 's1'", reload);
  await until("the setting applies, and a commit is unknown", async () => {
    const decider = await participant.begin(newId(), limits);
    const outcome = await cancelled(decider.commit());
    decider.abandon();
    return outcome === "unknown";
  });
  const follower = await participant.begin(newTx(), limits);
  await assert.rejects(cancelled(follower.prepare()), /standby was cancelled/);
  await reset();
  await follower.settle("aborted");
});

test("a serializable reader fails after a restart until the prepared transaction has ended", async () => {
  const tx = newTx(600_000);
  const branch = await participant.begin(tx, limits);
  await send(branch, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE");
  await send(branch, "SELECT sum(count) FROM items");
  await send(branch, "INSERT INTO items VALUES ('lamp', 1)");
  await branch.prepare();
  branch.abandon();
  await server.kill();
  await server.start();
  const read = () => query("BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY", "SELECT count(*) FROM items");
  await assert.rejects(read(), { code: "40001" });
  const [{ gid }] = (await query("SELECT gid FROM pg_prepared_xacts")).rows;
  await query(`ROLLBACK PREPARED '${gid}'`);
  assert.equal((await read()).rows[0].count, "0");
});

test("a database that restarts between prepare and commit commits", async () => {
  const tx = newTx();
  const branch = await participant.begin(tx, limits);
  await send(branch, "INSERT INTO items VALUES ('lamp', 1)");
  await branch.prepare();
  await server.kill();
  await server.start();
  await assert.rejects(branch.settle("committed"));
  observer.commit(tx, "orders");
  await untilNothingIsPrepared();
  assert.equal(await countItems(), 1);
});

test("a transaction with no other participant commits in one phase, and its marker row is the decision", async () => {
  const { tx } = await transactions.commit(async (tx) => {
    await tx.orders.query("INSERT INTO items VALUES ('lamp', 1)");
  });
  assert.deepEqual([await countItems(), parseTxId(tx)!.decider], [1, "orders"]);
  assert.equal(await transactions.outcome(tx), "committed");
});

test("a query for the outcome of a one-phase commit aborts it unless it has committed", async () => {
  const [done, late] = [newId(), newId()];
  const first = await participant.begin(done, limits);
  await send(first, "INSERT INTO items VALUES ('lamp', 1)");
  assert.deepEqual([await first.commit(), await participant.decide(done)], ["committed", "committed"]);
  const second = await participant.begin(late, limits);
  await send(second, "INSERT INTO items VALUES ('chair', 1)");
  assert.equal(await participant.decide(late), "aborted");
  await assert.rejects(second.commit(), /duplicate key/);
  await second.settle("aborted");
  assert.deepEqual([await participant.decide(late), await countItems()], ["aborted", 1]);
  assert.equal(await participant.isRefused(late), true);
  assert.equal(await participant.isRefused(done), false);
});

test("a database that is killed while it commits in one phase commits once", async () => {
  let restarted: Promise<void> | undefined;
  await transactions.run(async (tx) => {
    await tx.orders.query("INSERT INTO items VALUES ('lamp', 1)");
    restarted ??= server.kill().then(() => server.start());
  });
  await restarted;
  assert.equal(await countItems(), 1);
});

test("a database decides for the other participants", async () => {
  const work = async (tx: DistributedTransaction<Orders>): Promise<void> => {
    await tx.http("alice").add(-10);
    await tx.orders.query("INSERT INTO items VALUES ('lamp', 1)");
  };
  const result = await transactions.commit(work);
  assert.deepEqual([result.pending, await countItems(), alice.balance], [[], 1, 90]);
  assert.equal(await transactions.outcome(result.tx), "committed");
  // The run fails with a duplicate key, because the item already exists.
  await assert.rejects(transactions.run(work), { code: "23505" });
  assert.deepEqual([alice.prepared.size, alice.balance], [0, 90]);
});

test("recovery gets the outcome of a failed client's transaction from the database that decides", async () => {
  const { ledger } = await observer.directory.check("orders");
  const [done, left] = [newId(60_000, ledger), newId(1000, ledger)];
  const branch = await participant.begin(done, limits);
  assert.equal(await branch.commit(), "committed");
  alice.prepared.set(`${done}.orders`, -10).set(`${left}.orders`, -20);
  await until("nothing is prepared", () => alice.prepared.size === 0);
  assert.equal(alice.balance, 90);
  assert.equal(await transactions.outcome(`${left}.orders`), "aborted");
  const { transactions: listed } = await observer.list();
  assert.deepEqual(listed, []);
});

test("a decision survives a crash of a database with synchronous_commit=off", async () => {
  await server.stop();
  await server.start(["synchronous_commit=off", "wal_writer_delay=10s"]);
  const work = async (tx: DistributedTransaction<Orders>): Promise<void> => {
    await tx.http("alice").add(-10);
    await tx.orders.query("INSERT INTO items VALUES ('lamp', 1)");
  };
  await transactions.run(work);
  await server.kill();
  await server.start();
  assert.deepEqual([await countItems(), alice.balance], [1, 90]);
});

test("a branch that sets a role and a search path is prepared as the user of the connection", async (t) => {
  await query(
    `CREATE ROLE tenant; CREATE ROLE app LOGIN PASSWORD '${server.password}' IN ROLE tenant`,
    "GRANT ALL ON quorate_tx.branches TO app",
    "CREATE SCHEMA tenant AUTHORIZATION tenant; SET ROLE tenant; SET search_path = tenant",
    "CREATE TABLE notes (id int); CREATE TABLE audit (author text)",
    `CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql
      AS 'BEGIN INSERT INTO audit VALUES (current_user); RETURN NULL; END'`,
    `CREATE CONSTRAINT TRIGGER audit AFTER INSERT ON notes INITIALLY DEFERRED
      FOR EACH ROW EXECUTE FUNCTION audit()`,
  );
  const [url, { password }] = [server.url.replace("bank@", "app@"), server];
  const app = new PostgresParticipant({ name: "orders", url, password, connections: 1 });
  t.after(() => app.close());
  for (const scope of ["LOCAL", "SESSION"]) {
    const tx = newTx();
    const branch = await app.begin(tx, limits);
    try {
      await send(branch, `SET ${scope} ROLE tenant; SET ${scope} search_path = tenant`);
      await send(branch, "INSERT INTO notes VALUES (1)");
      await branch.prepare();
    } finally {
      branch.abandon();
    }
    await app.settle(tx, "committed");
  }
  const { rows } = await query("SELECT author FROM tenant.audit");
  assert.deepEqual(rows, [{ author: "tenant" }, { author: "tenant" }]);
});

test("neither COMMIT nor a query after ROLLBACK commits a part of a transaction", async () => {
  const run = (...texts: readonly string[]) => {
    return transactions.run(async (tx) => {
      await tx.http("alice").add(-1);
      for (const text of texts) await tx.orders.query(text);
    });
  };
  const insert = "INSERT INTO items VALUES ('lamp', 1)";
  await assert.rejects(run("BEGIN", insert, "/* a library */ commit"), /COMMIT is refused/);
  await assert.rejects(run("ROLLBACK", insert), /the transaction has ended/);
  await assert.rejects(run(insert, "ROLLBACK AND CHAIN"), /ROLLBACK is refused/);
  assert.deepEqual([await countItems(), alice.balance], [0, 100]);
  await run("SAVEPOINT s", insert, "ROLLBACK TO s", insert);
  assert.deepEqual([await countItems(), alice.balance], [1, 99]);
});

test("no form of COMMIT or PREPARE TRANSACTION ends a branch alone", async () => {
  await query("CREATE PROCEDURE finish() LANGUAGE plpgsql AS 'BEGIN COMMIT; END'");
  const insert = "INSERT INTO items VALUES ('lamp', 1)";
  const run = (text: string) => {
    return transactions.run(async (tx) => {
      await tx.orders.query(insert);
      await tx.orders.query(text);
    });
  };
  const texts = ["SELECT 1; COMMIT", "; END", "/* /* a */ b */ COMMIT AND CHAIN", "CALL finish()"];
  for (const text of [...texts, `ABORT; ${insert}`, "PREPARE /* a */ TRANSACTION 'own'"]) {
    await assert.rejects(run(text), /is refused|has ended the|multiple commands|invalid transaction termination/);
    assert.equal(await countItems(), 0, text);
  }
  await run("/* /* a */ commit */ PREPARE words AS SELECT '; COMMIT', CASE WHEN true THEN 1 END;");
  assert.equal(await countItems(), 1);
});

test("several statements may contain words like COMMIT if none of them ends the transaction", async () => {
  await transactions.run(async (tx) => {
    await tx.orders.query(`
      INSERT INTO items VALUES ('the end; commit', CASE WHEN true THEN 1 END);
      DO $$ BEGIN INSERT INTO items VALUES ('lamp', 1); END $$;
      SAVEPOINT s; DELETE FROM items; ROLLBACK TO s; RELEASE s`);
  });
  assert.equal(await countItems(), 2);
});

test("a query may have the options of the driver, as Drizzle passes them, and is checked too", async () => {
  await transactions.run(async (tx) => {
    const orders = tx.orders;
    const { rows } = await orders.query({ text: "SELECT $1::int", rowMode: "array" }, [7]);
    assert.deepEqual(rows, [[7]]);
  });
  await assert.rejects(
    transactions.run(({ orders }) => orders.query({ text: "end" })),
    /END is refused/,
  );
});

test("a query that is queued behind a ROLLBACK does not commit alone", async () => {
  const work = transactions.run((tx) => {
    const texts = ["ROLLBACK", "INSERT INTO items VALUES ('lamp', 1)"];
    return Promise.all(texts.map((text) => tx.orders.query(text)));
  });
  await assert.rejects(work, /the transaction has ended/);
  assert.equal(await countItems(), 0);
});

test("a run that fails on the rows of another run with its key returns that commit", async () => {
  const work = (tx: DistributedTransaction<Orders>) => tx.orders.query("INSERT INTO items VALUES ('a', 1)");
  let other: string | undefined;
  const { tx } = await transactions.commit(
    async (tx) => {
      other = (await transactions.outside(() => transactions.commit(work, { key: "a" }))).tx;
      await work(tx);
    },
    { key: "a" },
  );
  assert.deepEqual([tx, await countItems()], [other, 1]);
});

test("a reused connection keeps the role that its address sets", async (t) => {
  await query("CREATE ROLE limited; GRANT ALL ON quorate_tx.branches TO limited");
  const [url, { password }] = [`${server.url}?options=-c%20role%3Dlimited`, server];
  const single = new PostgresParticipant({ name: "orders", url, password, connections: 1 });
  t.after(() => single.close());
  for (let round = 0; round < 2; round++) {
    const branch = await single.begin(newTx(), limits);
    const rows = await branch.link.rows("SELECT current_user");
    await branch.prepare();
    await branch.settle("aborted");
    assert.deepEqual(rows, [["limited"]]);
  }
});

test("a standby lists no prepared transactions, and their branches stay pending until its promotion", async () => {
  const tx = newTx();
  const branch = await participant.begin(tx, limits);
  await send(branch, "INSERT INTO items VALUES ('lamp', 1)");
  await branch.prepare();
  branch.abandon();
  await server.stop();
  server.demote();
  await server.start();
  try {
    assert.equal((await query("SELECT FROM pg_prepared_xacts")).rowCount, 0);
    observer.commit(tx, "orders");
    assert.match((await observer.list()).problems["orders"] ?? "", /is a standby/);
    // A connection to a standby is not reused, since the address may lead to the primary later.
    const { url, password } = server;
    const single = new PostgresParticipant({ name: "orders", url, password, connections: 1 });
    const session = async (): Promise<unknown> => {
      const reader = await single.begin(newTx(), limits);
      const rows = await reader.link.rows("SELECT pg_backend_pid()::text");
      await assert.rejects(send(reader, "DELETE FROM items"), { code: "25006" });
      await reader.settle("aborted");
      return rows;
    };
    assert.notDeepEqual(await session(), await session());
    await single.close();
  } finally {
    await query("SELECT pg_promote()");
  }
  await untilNothingIsPrepared();
  assert.equal(await countItems(), 1);
});

test("a user that may not create tables may take part if it may write the existing table", async () => {
  const { url, password } = server;
  await query(`CREATE ROLE clerk LOGIN PASSWORD '${password}'`);
  const clerk = url.replace("bank@", "clerk@");
  assert.match(await checkAt(clerk, password), /the user lacks a privilege/);
  await query("GRANT SELECT, INSERT, UPDATE, DELETE ON quorate_tx.branches TO clerk");
  assert.equal(await checkAt(clerk, password), "");
});

test("a running instance reads a changed password from its file", async (t) => {
  const { url, password } = server;
  await query(`CREATE ROLE rotated SUPERUSER LOGIN PASSWORD '${password}'`);
  const file = path.join(temporaryDirectory(t), "password");
  fs.writeFileSync(file, password);
  const [rotated] = candidatesOf({ other: { url: url.replace("bank@", "rotated@"), secret: `file:${file}` } });
  const other = await openParticipant(rotated!, 1);
  t.after(() => other.close());
  const problem = () => other.inDoubt().then(() => "", messageOf);
  assert.equal(await problem(), "");
  await query("ALTER ROLE rotated PASSWORD 'changed'");
  await until("the old password is refused", async () => {
    await query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'rotated'");
    return (await problem()).includes("the password is wrong");
  });
  fs.writeFileSync(file, "changed");
  await until("it has connected again", async () => (await problem()) === "");
});

test("a wrong password is refused at the first use", async () => {
  const { url } = server;
  assert.match(await checkAt(url, "wrong"), /other: the password is wrong/);
});
