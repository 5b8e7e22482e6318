/** Surprising behaviour of MariaDB, or of MySQL in the suite `mysql`, and the resulting outcome of the transaction. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { parseTxId } from "@quorate/commit/ledger";
import { messageOf } from "@quorate/kernel";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";
import mysql from "mysql2/promise";

import { Administration } from "../administration.ts";
import type { DistributedTransaction } from "../client/index.ts";
import { addressOf, PooledClient, send, type Stock } from "../enlist/pools.fixture.ts";
import { checkAt, newId, newTx } from "../observer.fixture.ts";
import { candidatesOf } from "./directory.ts";
import {
  admin,
  alice,
  assertFreesPool,
  behindProxy,
  connectAdmin,
  countItems,
  isMySql,
  limits,
  observer,
  onlyMariaDb,
  onlyMySql,
  participant,
  prepared,
  resetSession,
  rows,
  server,
  transactions,
  untilNothingIsInDoubt,
  withOneConnection,
} from "./mariadb.fixture.ts";
import { openParticipant } from "./open.ts";

test(
  "a session that was reset answers OK to XA COMMIT and commits nothing until the server restarts",
  onlyMariaDb,
  async () => {
    const tx = newTx();
    const branch = await prepared(tx);
    await resetSession(branch);
    observer.commit(tx, "stock");
    // The server answers OK, so only the missing marker row shows that the commit was lost.
    await assert.rejects(branch.settle("committed"));
    assert.deepEqual([await countItems(), await rows("XA RECOVER")], [0, []]);
    const state = async () => (await observer.list()).transactions[0]?.branches[0]?.state;
    await until("the loss is reported", async () => (await state()) === "contrary");
    await admin.end();
    await server.stop();
    await server.start();
    await connectAdmin();
    await untilNothingIsInDoubt();
    assert.equal(await countItems(), 1);
  },
);

test("a connection with a prepared branch is closed, not reused, and recovery commits", async () => {
  const tx = newTx();
  const branch = await prepared(tx);
  branch.abandon();
  observer.commit(tx, "stock");
  await untilNothingIsInDoubt();
  assert.equal(await countItems(), 1);
});

test(
  "XAER_NOTA does not prove that a branch has ended while the session that prepared it is open",
  onlyMariaDb,
  async () => {
    const tx = newTx();
    const branch = await prepared(tx);
    await assert.rejects(admin.query(`XA COMMIT '${tx}','stock'`), { code: "ER_XAER_NOTA" });
    await participant.settle(tx, "committed");
    assert.deepEqual(await participant.inDoubt(), [tx]);
    assert.equal(await countItems(), 0);
    observer.commit(tx, "stock");
    // The server closes sessions that are idle in a transaction, so a client that hangs releases its locks soon.
    await untilNothingIsInDoubt();
    assert.equal(await countItems(), 1);
    branch.abandon();
  },
);

test("branches on a read-only server stay pending until it is writable", onlyMariaDb, async () => {
  const tx = newTx();
  (await prepared(tx)).abandon();
  await admin.query("SET GLOBAL read_only = 1");
  observer.commit(tx, "stock");
  await assert.rejects(participant.settle(tx, "committed"), /read-only; recovery will end the branch once/);
  await pause(500);
  const [found] = (await observer.list()).transactions;
  assert.deepEqual([found?.tx, found?.branches[0]?.state], [tx, "prepared"]);
  await admin.query("SET GLOBAL read_only = 0");
  await untilNothingIsInDoubt();
  assert.equal(await countItems(), 1);
});

test("storage engines other than InnoDB are refused, even if they accept XA", async () => {
  const { url, password } = server;
  const engine = isMySql ? "MyISAM" : "Aria";
  await admin.query(`CREATE TABLE notes (id int) ENGINE=${engine}`);
  const refusal = await checkAt(url, password);
  assert.match(refusal, new RegExp(`the table notes is a table of ${engine}, and only InnoDB`));
  await admin.query("DROP TABLE notes");
});

test("after a deadlock the transaction is rolled back and run again", async () => {
  await admin.query("INSERT INTO items VALUES ('a', 0), ('b', 0)");
  const both = async (first: string, second: string): Promise<void> => {
    await transactions.run(async (tx) => {
      const stock = tx.stock;
      await stock.query("UPDATE items SET count = count + 1 WHERE name = ?", [first]);
      await pause(100);
      await stock.query("UPDATE items SET count = count + 1 WHERE name = ?", [second]);
    });
  };
  await Promise.all([both("a", "b"), both("b", "a")]);
  await untilNothingIsInDoubt();
  assert.deepEqual(
    (await rows("SELECT count FROM items")).map(({ count }) => Number(count)),
    [2, 2],
  );
});

test("a branch that an administrator rolled back against the decision is listed", async () => {
  const tx = newTx();
  await (await prepared(tx)).settle("aborted");
  observer.commit(tx, "stock");
  assert.deepEqual((await observer.list()).transactions[0]?.branches, [{ participant: "stock", state: "contrary" }]);
  observer.clear();
});

test("a transaction with no other participant commits in one phase, and its marker row is the decision", async () => {
  const { tx } = await transactions.commit(async (tx) => {
    await tx.stock.query("INSERT INTO items VALUES ('lamp', 1)");
  });
  assert.deepEqual([await countItems(), parseTxId(tx)!.decider], [1, "stock"]);
  assert.equal(await transactions.outcome(tx), "committed");
});

test("the database that decides records the other participants", async (t) => {
  const operator = new Administration({ stock: addressOf(server), alice: alice.url });
  t.after(() => operator.close());
  const work = (tx: DistributedTransaction<Stock>) =>
    Promise.all([tx.http("alice").add(-1), tx.stock.query("SELECT 1")]);
  const { tx } = await transactions.commit(work);
  alice.done.delete(tx);
  const lost = { participant: "alice", state: "contrary" };
  assert.deepEqual((await operator.show(tx)).branches.at(-1), lost);
  await operator.acknowledge(tx);
});

test("a query for the outcome of a one-phase commit aborts it unless it has committed", async () => {
  const [done, late] = [newId(), newId()];
  const first = await participant.begin(done, limits);
  await send(first, "INSERT INTO items VALUES ('lamp', 1)");
  assert.deepEqual([await first.commit(), await participant.decide(done)], ["committed", "committed"]);
  const second = await participant.begin(late, limits);
  await send(second, "INSERT INTO items VALUES ('chair', 1)");
  assert.equal(await participant.decide(late), "aborted");
  await assert.rejects(second.commit(), /Duplicate entry/);
  await second.settle("aborted");
  assert.deepEqual([await participant.decide(late), await countItems()], ["aborted", 1]);
});

test("a database that is killed while it commits in one phase commits once", async () => {
  await admin.end();
  let restarted: Promise<void> | undefined;
  await transactions.run(async (tx) => {
    await tx.stock.query("INSERT INTO items VALUES ('lamp', 1)");
    restarted ??= server.kill().then(() => server.start());
  });
  await restarted;
  await connectAdmin();
  assert.equal(await countItems(), 1);
});

test("outcomes and recovery do not depend on the server's default for autocommit", async (t) => {
  await admin.query("SET GLOBAL autocommit = 0");
  t.after(() => admin.query("SET GLOBAL autocommit = 1"));
  const fresh = withOneConnection(t);
  assert.equal(await fresh.decide(newId()), "aborted");
  const tx = newTx();
  (await prepared(tx)).abandon();
  await until("the branch has ended", async () => {
    await fresh.settle(tx, "aborted");
    return (await rows("XA RECOVER")).length === 0;
  });
  const branch = await fresh.begin(newTx(), limits);
  await send(branch, "INSERT INTO items VALUES ('lamp', 1)");
  await branch.prepare();
  await branch.settle("aborted");
  assert.equal(await countItems(), 0);
});

test("a cancellation does not trust the session's ID", async () => {
  // Without its lock, the session looks like a stranger that has the same ID on another server.
  const branch = await participant.begin(newTx(), { lockMs: 1000, idleMs: 60_000 });
  await send(branch, "DO RELEASE_ALL_LOCKS()");
  await branch["cancel"]();
  await branch.settle("aborted");
});

test("nothing is committed if the work returns before its query has ended", async () => {
  const work = transactions.run(async (tx) => {
    await tx.http("alice").add(-1);
    const insert = () => tx.stock.query("INSERT INTO items VALUES ('lamp', 1)");
    await insert();
    insert().catch(() => {});
  });
  await assert.rejects(work, /stock: .* before its query has ended/);
  assert.deepEqual([await countItems(), alice.balance], [0, 100]);
});

test("the victim of a deadlock commits nothing, even if the application ignores the error", async () => {
  await admin.query("INSERT INTO items VALUES ('a', 0), ('b', 0)");
  let locked = 0;
  const both = (first: string, second: string) => {
    return transactions.run(async (tx) => {
      const text = "UPDATE items SET count = count + 1 WHERE name = ?";
      const update = (name: string) => tx.stock.query(text, [name]);
      await tx.http("alice").add(-1);
      await update(first);
      locked++;
      await until("both rows are locked", () => locked >= 2);
      await update(second).catch(() => update(second).catch(() => {}));
    });
  };
  await Promise.allSettled([both("a", "b"), both("b", "a")]);
  const counts = (await rows("SELECT count FROM items")).map(({ count }) => Number(count));
  // The deadlock victim's work has run a second time.
  assert.deepEqual([locked, counts, alice.balance], [3, [2, 2], 98]);
});

test("a prepared branch does not count as committed on a server that reads uncommitted rows", async (t) => {
  await admin.query("SET GLOBAL TRANSACTION ISOLATION LEVEL READ UNCOMMITTED");
  t.after(() => admin.query("SET GLOBAL TRANSACTION ISOLATION LEVEL REPEATABLE READ"));
  const fresh = withOneConnection(t);
  const tx = newTx();
  const branch = await prepared(tx);
  const committed = await fresh.committed([tx]);
  await branch.settle("aborted");
  assert.equal(committed.size, 0);
});

test("close() waits for running transactions, and later ones are refused", async (t) => {
  const closing = new PooledClient<Stock>({ stock: addressOf(server) }, { participants: { alice: alice.url } });
  t.after(() => closing.close());
  let closed: Promise<void> | undefined;
  let attempts = 0;
  await closing.run(async (tx) => {
    attempts++;
    await tx.stock.query("INSERT INTO items VALUES ('lamp', 1)");
    closed ??= closing.close();
    await tx.http("alice").add(-1);
  });
  await closed;
  const late = closing.run((tx) => tx.stock.query("SELECT 1"));
  await assert.rejects(late, /the client is closed/);
  assert.deepEqual([attempts, await countItems(), alice.balance], [1, 1, 99]);
});

test("a connection to a read-only server is not reused, since the address may lead to a new primary", async (t) => {
  const single = withOneConnection(t);
  await admin.query("SET GLOBAL read_only = 1");
  t.after(() => admin.query("SET GLOBAL read_only = 0"));
  const session = async (): Promise<unknown> => {
    const branch = await single.begin(newTx(), limits);
    const found = await send(branch, "SELECT connection_id()");
    await assert.rejects(send(branch, "INSERT INTO items VALUES ('lamp', 1)"), /read-only/);
    await branch.settle("aborted");
    return found;
  };
  assert.notDeepEqual(await session(), await session());
});

test("recovery reports no lost commits on a replica, and does not stay connected to it", async (t) => {
  const tx = newTx();
  await (await prepared(tx)).settle("committed");
  observer.commit(tx, "stock");
  await admin.query("SET GLOBAL read_only = 1");
  t.after(() => admin.query("SET GLOBAL read_only = 0"));
  const connections = async (): Promise<number> => {
    return Number((await rows("SHOW GLOBAL STATUS LIKE 'Connections'"))[0]!["Value"]);
  };
  // Simulate a replica that has not received the commit yet.
  await admin.query("DELETE FROM quorate_bank.branches WHERE branch = ?", [`${tx}.stock`]);
  const first = await connections();
  await until("recovery has polled on new connections", async () => (await connections()) > first + 12);
  assert.deepEqual((await observer.list()).transactions, []);
  await admin.query("SET GLOBAL read_only = 0");
  assert.equal((await observer.list()).transactions[0]?.tx, tx);
  observer.clear();
});

test("each request for a decision writes a row, so that it waits for a semi-synchronous replica", async () => {
  const tx = newId();
  await (await participant.begin(tx, limits)).commit();
  const { length } = await rows("SELECT branch FROM quorate_bank.branches");
  assert.equal(await participant.decide(tx), "committed");
  assert.equal((await rows("SELECT branch FROM quorate_bank.branches")).length, length + 1);
});

test("a user that may not create tables may take part if it may write the existing table", async () => {
  const { url, password } = server;
  await admin.query(`CREATE USER teller IDENTIFIED BY '${password}'`);
  await admin.query("GRANT SELECT ON bank.* TO teller");
  if (isMySql) await admin.query("GRANT XA_RECOVER_ADMIN ON *.* TO teller");
  const teller = url.replace("bank@", "teller@");
  assert.match(await checkAt(teller, password), /quorate schema transactions .* --grant teller/);
  await admin.query("GRANT SELECT, INSERT, DELETE ON quorate_bank.* TO teller");
  assert.equal(await checkAt(teller, password), "");
});

test("a running instance reads a changed password from its file", async (t) => {
  const { url, password } = server;
  await admin.query(`CREATE USER rotated IDENTIFIED BY '${password}'`);
  await admin.query("GRANT ALL ON *.* TO rotated");
  const file = path.join(temporaryDirectory(t), "password");
  fs.writeFileSync(file, password);
  const [rotated] = candidatesOf({ other: { url: url.replace("bank@", "rotated@"), secret: `file:${file}` } });
  const other = await openParticipant(rotated!, 1);
  t.after(() => other.close());
  const problem = () => other.inDoubt().then(() => "", messageOf);
  assert.equal(await problem(), "");
  await admin.query("ALTER USER rotated IDENTIFIED BY 'changed'");
  await until("the old password is refused", async () => {
    const sessions = await rows("SELECT id AS id FROM information_schema.processlist WHERE user = 'rotated'");
    // A session may have closed since it was listed.
    for (const { id } of sessions) await admin.query(`KILL ${id}`).catch(() => {});
    return (await problem()).includes("the password is wrong");
  });
  fs.writeFileSync(file, "changed");
  await until("it has connected again", async () => (await problem()) === "");
});

test("a wrong password is reported at the first use", async () => {
  const { url } = server;
  assert.match(await checkAt(url, "wrong"), /the password is wrong/);
});

test("a deletion by a condition waits for prepared branches, and the removal of old marker rows does not", async () => {
  const branch = await prepared(newTx());
  await admin.query("SET SESSION innodb_lock_wait_timeout = 1");
  const byCondition = "DELETE FROM quorate_bank.branches WHERE state = 'refused' AND at < now()";
  await assert.rejects(admin.query(byCondition), { code: "ER_LOCK_WAIT_TIMEOUT" });
  // If `forget` waited for the open branch, it would fail with a lock timeout.
  await participant.forget([newTx()], 0);
  await branch.settle("aborted");
});

test("the removal of most marker rows at once does not wait for a prepared branch", async () => {
  // For a list of so many keys, MariaDB 10.11 would scan the table, and lock the prepared branch's row too.
  const txs = Array.from({ length: 100 }, () => newId());
  const names = txs.map((tx) => `${tx}.stock`);
  await admin.query("INSERT INTO quorate_bank.branches (branch, state) VALUES ?", [
    names.map((name) => [name, "refused"]),
  ]);
  const branch = await participant.begin(newTx(), { lockMs: 1000, idleMs: 60_000 });
  await send(branch, "INSERT INTO items VALUES ('lamp', 1)");
  await branch.prepare();
  try {
    await participant.forget(txs, 86_400_000);
  } finally {
    await branch.settle("aborted");
  }
  const [left] = await admin.query("SELECT branch FROM quorate_bank.branches WHERE branch IN (?)", [names]);
  assert.deepEqual(left, []);
});

test("the server rolls back the branch of a client that hangs before it prepares", async () => {
  const branch = await participant.begin(newTx(), limits);
  await send(branch, "INSERT INTO items VALUES ('lamp', 1)");
  await admin.query("SET SESSION innodb_lock_wait_timeout = 30");
  await admin.query("INSERT INTO items VALUES ('lamp', 2)");
  await assert.rejects(branch.prepare());
  branch.abandon();
});

test("a released connection does not keep the time limit of its branch", async (t) => {
  const single = withOneConnection(t);
  const connectionOfBranch = async (): Promise<unknown> => {
    const branch = await single.begin(newTx(), { lockMs: 1000, idleMs: 2000 });
    const found = await send(branch, "SELECT connection_id()");
    await branch.settle("aborted");
    return found;
  };
  const first = await connectionOfBranch();
  await pause(3000);
  assert.deepEqual(await connectionOfBranch(), first);
});

test("recovery commits a prepared branch while the session that prepared it is open", onlyMySql, async () => {
  const tx = newTx();
  const branch = await prepared(tx);
  await participant.settle(tx, "committed");
  assert.equal(await countItems(), 1);
  branch.abandon();
});

test("a read-only server commits a prepared branch", onlyMySql, async () => {
  const tx = newTx();
  (await prepared(tx)).abandon();
  await admin.query("SET GLOBAL super_read_only = 1");
  try {
    await participant.settle(tx, "committed");
    assert.equal(await countItems(), 1);
  } finally {
    await admin.query("SET GLOBAL read_only = 0");
  }
});

test("a user without the privilege to list prepared branches is refused", onlyMySql, async () => {
  const { url, password } = server;
  await admin.query(`CREATE USER clerk IDENTIFIED BY '${password}'`);
  await admin.query("GRANT ALL ON bank.* TO clerk");
  const clerk = url.replace("bank@", "clerk@");
  assert.match(await checkAt(clerk, password), /GRANT XA_RECOVER_ADMIN ON \*\.\* TO clerk/);
});

test("an address that works only while the server has cached the login is refused", onlyMySql, async () => {
  const { password, authority: ca } = server;
  const plain = server.url.split("?")[0]!;
  const register = (url: string) => checkAt(url, password);
  await (await mysql.createConnection({ uri: plain, password })).end();
  assert.match(await register(plain), /after each restart MySQL accepts this user only with TLS/);
  await admin.query("FLUSH PRIVILEGES");
  await assert.rejects(mysql.createConnection({ uri: plain, password }), { code: "PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED" });
  assert.match(await register(plain), /after each restart MySQL accepts this user only with TLS/);
  assert.match(await register(`${plain}?ssl={}`), /self-signed certificate/);
  // The driver compares the certificate with the host name only when asked to, and this certificate names another
  // host.
  const strict = encodeURIComponent(JSON.stringify({ ca, verifyIdentity: true }));
  assert.match(await register(`${plain}?ssl=${strict}`), /does not match certificate/);
  assert.equal(await register(`${plain}?ssl=${encodeURIComponent(JSON.stringify({ ca }))}`), "");
});

test("destroy ends the calls on a connection that hangs", async (t) => {
  const { single, hang } = await behindProxy(t);
  const branch = await single.begin(newTx(), limits);
  hang();
  const ended = Promise.allSettled([send(branch, "SELECT 1"), single.close()]);
  single.destroy();
  assert.equal((await ended)[0].status, "rejected");
});

test("a query without an answer frees its place in the pool", assertFreesPool);

test("a read of marker rows stops waiting for a table lock", onlyMariaDb, async (t) => {
  await admin.query("LOCK TABLES quorate_bank.branches WRITE");
  t.after(() => admin.query("UNLOCK TABLES"));
  await assert.rejects(participant.committed([newTx()]), /Lock wait timeout/);
});
