import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { type DistributedTransaction, Transactions } from "../client/index.ts";
import { addressOf, connect, leaveBranch, openPort, register, startCluster } from "./remote-keyspace.fixture.ts";

const REPLACED = /far: its address leads to another cluster than the registered one/;

const write = (tx: DistributedTransaction) => tx.keyspace("far").put("city", "Oslo");
const read = (tx: DistributedTransaction) => tx.keyspace("far").get("city");

test("a commit stays pending while another cluster answers at the address of its key space", async (t) => {
  const [home, far, other] = await Promise.all([startCluster(t), startCluster(t), startCluster(t)]);
  const port = await openPort(t, far);
  assert.equal(await register(home, addressOf(port)), "");
  const tx = home.newTx();
  await leaveBranch(far, tx);
  port.cluster = other;
  await home.commit(tx, "far");
  assert.match((await home.server.list()).problems["far"] ?? "", REPLACED);
  await until("recovery has failed", async () => {
    return (await home.metrics.registry.metrics()).includes('_up{participant="far"} 0');
  });
  assert.ok(home.ledger.unfinished.has(tx));
  port.cluster = far;
  await until("the commit is confirmed", () => !home.ledger.unfinished.has(tx));
  assert.deepEqual(await far.keys.written(), ["left"]);
});

test("clients use only the registered cluster, also with an address of their own", async (t) => {
  const [home, far, other] = await Promise.all([startCluster(t), startCluster(t), startCluster(t)]);
  const port = await openPort(t, far);
  assert.equal(await register(home, addressOf(port)), "");
  port.cluster = other;
  await assert.rejects(connect(t, home).run(write), REPLACED);
  await assert.rejects(connect(t, home).run(read), REPLACED);
  home.deny("no operator");
  await assert.rejects(connect(t, home, { far: { url: addressOf(other) } }).run(write), REPLACED);
  await connect(t, home, { far: { url: addressOf(other, far) } }).run(write);
  assert.deepEqual([await far.keys.written(), await other.keys.written()], [["city"], []]);
});

test("a registered key space can get a new address, but not that of another key space", async (t) => {
  const [home, far, other] = await Promise.all([startCluster(t), startCluster(t), startCluster(t)]);
  assert.equal(await register(home, addressOf(far)), "");
  for (const url of [addressOf(other), addressOf(far).replace("etcd", "config")]) {
    assert.match(await register(home, url), /far is registered for another participant/);
  }
  assert.equal(await register(home, addressOf(await openPort(t, far))), "");
  // Register again with the URL that `tx participants` shows.
  assert.equal(await register(home, home.server.registrations[0]!.url), "");
});

test("a client refuses its own address of another key space of the registered cluster", async (t) => {
  const [home, far] = await Promise.all([startCluster(t), startCluster(t)]);
  assert.equal(await register(home, addressOf(far)), "");
  const transactions = connect(t, home, { far: { url: addressOf(far).replace("etcd", "config") } });
  await assert.rejects(transactions.run(write), /far: its address leads to a different participant/);
  await assert.rejects(transactions.run(read), /far: its address leads to a different participant/);
});

test("a key space that does not answer is removed only by force, and a new registration frees its keys", async (t) => {
  const [home, far, other] = await Promise.all([startCluster(t), startCluster(t), startCluster(t)]);
  const port = await openPort(t, far);
  assert.equal(await register(home, addressOf(port)), "");
  const tx = home.newTx();
  await leaveBranch(far, tx);
  port.cluster = other;
  assert.match(await home.server.unregister("far"), /far may still hold locks.*--force/);
  assert.equal(await home.server.unregister("far", true), "");
  await home.server.abort(tx);
  assert.equal(await register(home, addressOf(far)), "");
  await until("the branch has ended", async () => (await far.keys.inDoubt()).length === 0);
  assert.deepEqual(await far.keys.written(), []);
});

test("a read that reaches the time limit names the key space and the error of each node", async (t) => {
  const [home, far] = await Promise.all([startCluster(t), startCluster(t)]);
  const [paused, stopped] = await Promise.all([openPort(t, far), openPort(t, far)]);
  assert.equal(await register(home, addressOf(stopped, far, paused)), "");
  const onlyPaused = connect(t, home, { far: { url: addressOf(paused) } });
  await onlyPaused.run(read);
  await stopped.close();
  paused.pause();
  far.keys.readErrors = ["the key space has no quorum"];
  await assert.rejects(connect(t, home).run(read, { timeoutMs: 2000 }), {
    message: /^nothing was committed: far: .*time limit.*ECONNREFUSED.*the key space has no quorum/,
  });
  await assert.rejects(onlyPaused.run(read, { timeoutMs: 200 }), {
    message: /^nothing was committed: far: .*time limit.*a node is paused.*locked by a prepared transaction/,
  });
});

test("a client avoids a paused node until it answers again", async (t) => {
  const [home, far] = await Promise.all([startCluster(t), startCluster(t)]);
  const [first, second] = await Promise.all([openPort(t, far), openPort(t, far)]);
  assert.equal(await register(home, addressOf(first, second)), "");
  const transactions = connect(t, home);
  await transactions.run(read);
  first.pause();
  await assert.rejects(transactions.run(read, { timeoutMs: 500 }), /time limit/);
  await until("the client has given up", () => first.lostReads === 1);
  // After each of these errors, a client tries another node.
  far.keys.readErrors = ["no quorum", "no quorum"];
  await transactions.run(read, { timeoutMs: 60_000 });
  assert.equal(first.lostReads, 1);
  first.resume();
  await second.close();
  await transactions.run(write);
  assert.deepEqual(await far.keys.written(), ["city"]);
});

test("a client skips nodes of both clusters that have not started the service yet", async (t) => {
  const [home, far] = await Promise.all([startCluster(t), startCluster(t)]);
  const starting = await openPort(t, far);
  assert.equal(await register(home, addressOf(starting, far)), "");
  starting.cluster = undefined;
  for (const work of [read, write]) {
    const transactions = new Transactions({ endpoints: [starting.endpoint, home.endpoint], retry: true });
    t.after(() => transactions.close());
    await transactions.run<unknown>(work);
  }
  assert.deepEqual(await far.keys.written(), ["city"]);
});
