import assert from "node:assert/strict";
import { test } from "node:test";

import { addressOf, connect, register, startCluster } from "../participants/remote-keyspace.fixture.ts";
import { Account } from "../services.fixture.ts";
import type { DistributedTransaction } from "./index.ts";

const USES: readonly ((tx: DistributedTransaction) => Promise<unknown>)[] = [
  (tx) => tx.keyspace("far").put("city", "Oslo"),
  (tx) => tx.keyspace("far").get("city"),
  (tx) => tx.http("alice").add(1),
];

test("a client uses participants that were registered after its last transaction", async (t) => {
  const [home, far] = await Promise.all([startCluster(t), startCluster(t)]);
  const alice = new Account(0);
  await alice.start();
  t.after(() => alice.stop());
  const clients = USES.map(() => connect(t, home));
  for (const client of clients) await client.run(() => Promise.resolve());
  assert.equal(await register(home, addressOf(far)), "");
  assert.equal(await home.register({ name: "alice", type: "http", url: alice.url }, ""), "");
  // Each client starts two runs, and only one of them needs to update the list of participants.
  await Promise.all(USES.flatMap((use, i) => [clients[i]!.run(use), clients[i]!.run(use)]));
  assert.deepEqual([await far.keys.written(), alice.balance], [["city"], 2]);
});

test("without retry, one call of the function is enough for a service that was just registered", async (t) => {
  const home = await startCluster(t);
  const alice = new Account(0);
  await alice.start();
  t.after(() => alice.stop());
  const client = connect(t, home);
  await client.run(() => Promise.resolve());
  assert.equal(await home.register({ name: "alice", type: "http", url: alice.url }, ""), "");
  await client.run((tx) => tx.http("alice").add(1), { retry: false });
  assert.deepEqual([alice.balance, client.stats().retries], [1, 0]);
});

test("work with a name that is not registered runs only once", async (t) => {
  const transactions = connect(t, await startCluster(t));
  for (const use of USES) {
    let runs = 0;
    const work = transactions.run((tx) => {
      runs++;
      return use(tx);
    });
    await assert.rejects(work, /far is not registered|no key space of this name|no participant alice/);
    assert.equal(runs, 1);
  }
});
