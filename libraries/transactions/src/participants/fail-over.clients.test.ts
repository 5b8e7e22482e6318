/**
 * A fail-over of PostgreSQL to a replica that lacks the end of the log, a missing standby, and connections that hang.
 */

import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";

import { branchId } from "@quorate/commit/ledger";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { until } from "@quorate/testkit/wait";
import pg from "pg";

import { Administration } from "../administration.ts";
import type { DistributedTransaction, Transactions } from "../client/index.ts";
import { addressOf, type Orders, PooledClient } from "../enlist/pools.fixture.ts";
import { newId, newTx, Observer } from "../observer.fixture.ts";
import { Account, collecting } from "../services.fixture.ts";
import { answerOf, shutDown } from "./participant.ts";
import { PostgresParticipant } from "./postgres.ts";
import { assertReplacesConnections, startProxy } from "./proxy.fixture.ts";
import { isTemporary } from "./temporary.ts";

const server = new PostgresServer();
const alice = new Account(100);
let observer: Observer;
let operator: Administration;
let transactions: Transactions<Orders>;

before(async () => {
  await server.start();
  await alice.start();
  observer = new Observer({ orders: addressOf(server), alice: alice.url });
  await observer.directory.check("orders");
  operator = new Administration({ orders: addressOf(server), alice: alice.url });
  transactions = new PooledClient<Orders>(
    { orders: addressOf(server) },
    { participants: { alice: alice.url }, retry: true, logger: collecting([]) },
  );
});

after(async () => {
  await transactions.close();
  await observer.stop();
  await operator.close();
  await alice.stop();
  await server.remove();
});

/** Commits at both participants. */
async function order(): Promise<string> {
  const { tx } = await transactions.commit(async (tx) => {
    await tx.http("alice").add(-1);
    // Requesting a transaction id makes the branch count as having written.
    await tx.orders.query("SELECT txid_current()");
  });
  return tx;
}

async function connect(t: TestContext): Promise<pg.Client> {
  const client = new pg.Client(server.url.replace("@", `:${server.password}@`));
  await client.connect();
  t.after(() => client.end());
  return client;
}

/** Runs `lost`, and then replaces the database by one without its changes. */
async function failOverAfter<T>(lost: () => Promise<T>): Promise<T> {
  await server.stop();
  server.copyData();
  await server.start();
  const result = await lost();
  await server.stop();
  server.useCopy();
  await server.start();
  return result;
}

test("branches whose commits a failover has lost are listed with the state `contrary`", async () => {
  const own = new PostgresParticipant({ name: "orders", url: server.url, password: server.password, connections: 1 });
  const commit = async (): Promise<string> => {
    const tx = newTx();
    const branch = await own.begin(tx, { lockMs: 1000, idleMs: 60_000 });
    await branch.prepare();
    await branch.settle("committed");
    observer.commit(tx, "orders");
    return tx;
  };
  await commit();
  const lost = await failOverAfter(async () => [await commit(), await commit()]);
  await commit();
  await own.close();
  const contrary = [{ participant: "orders", state: "contrary" }];
  assert.deepEqual(
    (await observer.list()).transactions.map(({ tx, state, branches }) => [tx, state, branches]),
    lost.map((tx) => [tx, "committed", contrary]),
  );
  observer.clear();
});

test("a transaction that a database decides is shown with its outcome and its lost branches", async () => {
  const shown = async (tx: string): Promise<readonly string[]> => {
    const { state, branches } = await operator.show(tx);
    return [state, ...branches.map((each) => `${each.participant} ${each.state}`)];
  };
  const tx = await order();
  assert.deepEqual(await shown(tx), ["committed", "orders done", "alice done"]);
  alice.done.delete(tx);
  assert.deepEqual(await shown(tx), ["committed", "orders done", "alice contrary"]);
  await alice.stop();
  assert.deepEqual(await shown(tx), ["committed", "orders done", "alice pending"]);
  await alice.start();

  // The deciding database has no marker row for this transaction, as after a failover.
  const lost = branchId(newId(-1, observer.directory.known("orders")!.ledger), "orders");
  alice.done.add(lost);
  assert.deepEqual(await shown(lost), ["aborted", "alice contrary"]);
});

test("a deciding database without its standby does not delay the recovery of other transactions", async (t) => {
  const admin = await connect(t);
  const requireStandby = async (name: string): Promise<void> => {
    await admin.query(`ALTER SYSTEM SET synchronous_standby_names = '${name}'`);
    await admin.query("SELECT pg_reload_conf()");
  };
  await requireStandby("s1");
  try {
    await until("a decision waits for the standby", async () => {
      // Keep giving recovery an in-doubt branch to decide. The new setting takes effect only after a delay, and until
      // then recovery's writes do not wait for the standby.
      if (alice.prepared.size === 0)
        alice.prepared.set(branchId(newId(-1, observer.directory.known("orders")!.ledger), "orders"), 0);
      const waiting = "SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
      return (await admin.query(waiting)).rowCount !== 0;
    });
    const other = newTx();
    alice.prepared.set(other, 0);
    observer.commit(other, "alice");
    await until("the other transaction has committed", () => alice.done.has(other));
    assert.equal(alice.prepared.size, 1);
  } finally {
    await requireStandby("");
  }
  await until("the decision is applied", () => alice.prepared.size === 0);
});

test("connections that hang block neither commands nor the shutdown, and are replaced", async (t) => {
  const proxy = await startProxy(t, server.url);
  const own = new Administration({ orders: addressOf({ url: proxy.url, password: server.password }) });
  try {
    await Promise.all(Array.from({ length: 8 }, () => own.list()));
    proxy.hang();
    const tx = branchId(newId(60_000, observer.directory.known("orders")!.ledger), "orders");
    const [listed, shown] = await Promise.all([own.list(), own.show(tx), assert.rejects(own.resolve(tx))]);
    assert.deepEqual([Object.keys(listed.problems), shown.state], [["orders"], "undecided"]);
    await until("a new connection answers", async () => (await own.list()).problems["orders"] === undefined);
  } finally {
    // The queries of `show` and `resolve` are still running.
    await own.close();
  }
});

test("a query without an answer frees its place in the pool", async (t) => {
  const { url, hang } = await startProxy(t, server.url);
  const { password } = server;
  const orders = new PostgresParticipant({ name: "orders", url, password, connections: 1, queryMs: 100 });
  t.after(() => shutDown(orders));
  await assertReplacesConnections(orders, hang);
});

test("a branch sets TCP keepalives and tcp_user_timeout, so that the server notices a dead connection", async () => {
  const names = ["tcp_keepalives_idle", "tcp_keepalives_interval", "tcp_user_timeout"];
  const text = "SELECT current_setting(name)::int AS value FROM unnest($1::text[]) AS name";
  const limited = async (tx: DistributedTransaction<Orders>): Promise<void> => {
    const { rows } = await tx.orders.query<{ value: number }>(text, [names]);
    const [idle = 0, interval, userTimeoutMs = 0] = rows.map(({ value }) => value);
    assert.ok(userTimeoutMs > 0 && userTimeoutMs <= 60_000);
    assert.deepEqual([idle, interval], [Math.ceil(userTimeoutMs / 1000), 1]);
  };
  await transactions.run(limited, { timeoutMs: 60_000 });
});

test("a query that exceeds its limit leaves no session that waits for a lock", async (t) => {
  const { url, password } = server;
  const orders = new PostgresParticipant({ name: "other", url, password, connections: 1, queryMs: 100 });
  t.after(() => shutDown(orders));
  const [admin, observer] = [await connect(t), await connect(t)];
  const tx = newTx();
  await admin.query(`BEGIN; INSERT INTO quorate_tx.branches VALUES ('${tx}.other', 'decides')`);
  await assert.rejects(answerOf("other", orders.decide(tx)), isTemporary);
  await until("no session waits", async () => {
    return (await observer.query("SELECT FROM pg_locks WHERE NOT granted")).rowCount === 0;
  });
});

test("recovery ends a branch for which VACUUM FULL waits, although the marker rows cannot be read", async (t) => {
  await order();
  const { url, password } = server;
  const orders = new PostgresParticipant({ name: "orders", url, password, connections: 1 });
  t.after(() => orders.close());
  const tx = newTx();
  const branch = await orders.begin(tx, { lockMs: 1000, idleMs: 60_000 });
  await branch.prepare();
  branch.abandon();
  const [admin, watcher] = [await connect(t), await connect(t)];
  const vacuum = admin.query("VACUUM FULL quorate_tx.branches");
  await until("VACUUM waits", async () => {
    return (await watcher.query("SELECT FROM pg_locks WHERE NOT granted")).rowCount !== 0;
  });
  observer.commit(tx, "orders");
  await vacuum;
});
