import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { branchId, txIdOf } from "@quorate/commit/ledger";
import { until } from "@quorate/testkit/wait";

import { Account, collecting, type Manager, startManager } from "../services.fixture.ts";
import { type DistributedTransaction, TransactionAborted, Transactions } from "./index.ts";

let manager: Manager;
let transactions: Transactions;
const [alice, bob] = [new Account(100), new Account(100)];

before(async () => {
  manager = await startManager();
  for (const [name, account] of Object.entries({ alice, bob })) {
    await account.start();
    const registration = { name, type: "http", url: account.url, secret: "" } as const;
    assert.deepEqual(await manager.server.register(registration), { warnings: [] });
  }
  transactions = new Transactions({ endpoints: [manager.endpoint], logger: collecting([]), retry: true });
});

beforeEach(() => {
  for (const account of [alice, bob]) {
    account.balance = 100;
    account.refusal = "";
  }
});

after(async () => {
  await transactions.close();
  await manager.stop();
  await alice.stop();
  await bob.stop();
});

function transfer(amount: number, options = {}) {
  return transactions.commit(async (tx) => {
    await tx.http("alice").add(-amount);
    await tx.http("bob").add(amount);
    return amount;
  }, options);
}

/** Waits until nothing is in doubt anywhere. */
async function settled(): Promise<void> {
  await until("nothing is in doubt", () => {
    return alice.prepared.size + bob.prepared.size + manager.ledger.unfinished.size === 0;
  });
}

test("a transaction commits at all participants", async () => {
  const result = await transfer(10);
  assert.deepEqual([result.value, result.pending], [10, []]);
  assert.deepEqual([alice.balance, bob.balance], [90, 110]);
  await settled();
  assert.equal(await transactions.outcome(result.tx), "committed");
});

test("nothing is committed if one participant refuses", async () => {
  bob.refusal = "the account is closed";
  await assert.rejects(transfer(10), /the account is closed/);
  assert.deepEqual([alice.balance, bob.balance], [100, 100]);
  assert.equal(alice.prepared.size, 0);
});

test("a refusal also ends the branch of a participant that is still preparing", async () => {
  bob.refusal = "the account is closed";
  alice.prepareMs = 100;
  await assert.rejects(transfer(10), /the account is closed/);
  alice.prepareMs = 0;
  assert.equal(alice.prepared.size, 0);
});

test("an error of the application ends the transaction and is thrown on", async () => {
  const work = transactions.run(async (tx) => {
    await tx.http("alice").add(-10);
    throw new RangeError("too much");
  });
  await assert.rejects(work, RangeError);
  assert.equal(alice.balance, 100);
});

test("of all runs with the same key one commits", async () => {
  const [first, second] = await Promise.all([transfer(10, { key: "invoice 7" }), transfer(10, { key: "invoice 7" })]);
  const third = await transfer(10, { key: "invoice 7" });
  assert.equal(first.tx, second.tx);
  assert.equal(first.tx, third.tx);
  await settled();
  assert.equal(alice.balance, 90);
});

test("recovery commits at a participant that was unreachable", async () => {
  const address = bob.url;
  const result = await transactions.commit(async (tx) => {
    await tx.http("alice").add(-10);
    await tx.http("bob").add(10);
    bob.fault = "unreachable";
  });
  assert.deepEqual(result.pending, ["bob"]);
  assert.equal(bob.url, address);
  await settled();
  assert.deepEqual([alice.balance, bob.balance], [90, 110]);
});

test("recovery aborts the prepared branch of a failed client after the deadline", async () => {
  const { ledger } = manager;
  const deadline = (Date.now() + 300).toString(36);
  const tx = `q.${ledger.name}.${deadline}.abandoned`;
  alice.prepared.set(tx, -10);
  await settled();
  assert.equal(alice.balance, 100);
  assert.equal(await transactions.outcome(tx), "aborted");
});

test("recovery does not roll back a transaction that a restored ledger lacks and a participant has committed", async () => {
  const tx = txIdOf({ ledger: manager.ledger.name, deadlineMs: Date.now() - 1 }, "restored");
  bob.done.add(tx);
  alice.prepared.set(tx, -10);
  await until("recovery has found it", () => {
    return manager.ledger.unfinished.has(tx) || !alice.prepared.has(tx);
  });
  // Enough time for several polls of recovery.
  await pause(200);
  assert.deepEqual((await manager.server.show(tx))?.branches, [
    { participant: "bob", state: "contrary" },
    { participant: "alice", state: "prepared" },
  ]);
  assert.equal(await manager.server.acknowledge(tx), "");
  await settled();
});

test("a branch that cannot be ended does not keep the other ones of its participant", async () => {
  const deadline = (Date.now() - 1).toString(36);
  const [stuck, free] = ["1", "2"].map((end) => `q.${manager.ledger.name}.${deadline}.${end}`);
  alice.stuck = stuck!;
  alice.prepared.set(stuck!, -10).set(free!, -10);
  await until("the second branch has ended", () => !alice.prepared.has(free!));
  assert.ok(alice.prepared.has(stuck!));
  alice.stuck = "";
  await settled();
  assert.equal(alice.balance, 100);
});

test("recovery does not touch branches of another cluster", async () => {
  const tx = `q.0ther.${(Date.now() - 10_000).toString(36)}.x`;
  alice.prepared.set(tx, -10);
  // Enough time for several polls of recovery.
  await transfer(1);
  await pause(300);
  assert.equal(alice.prepared.delete(tx), true);
});

test("a commit after the deadline is refused", async () => {
  const late = transactions.run(
    async (tx) => {
      await tx.http("alice").add(-10);
      await pause(1100);
    },
    // The limit leaves a busy machine time to reach the cluster. If the run never began, it would fail with another error.
    { timeoutMs: 1000 },
  );
  await assert.rejects(late, /time limit/);
  assert.equal(alice.balance, 100);
});

test("writes through a transaction that has ended are rejected", async () => {
  let kept: DistributedTransaction | undefined;
  await transactions.run(async (tx) => {
    kept = tx;
    tx.keyspace("used");
    await tx.http("alice").add(1);
  });
  await assert.rejects(kept!.http("alice").add(1), /the transaction has ended/);
  await assert.rejects(kept!.keyspace("used").put("a", "1"), /the transaction has ended/);
  await assert.rejects(kept!.keyspace("unused").delete("a"), /the transaction has ended/);
});

test("a time limit beyond an hour is refused at once", async () => {
  const work = transactions.run(() => Promise.resolve(), { timeoutMs: 7_200_001 });
  await assert.rejects(work, /between 1 and one hour/);
});

test("a misspelled option, or one of another type, is refused before the work", async () => {
  await assert.rejects(transfer(1, { idempotencyKey: "a" }), /idempotencyKey is not an option/);
  await assert.rejects(transfer(1, { timeoutMs: "5000" }), /must be a positive number/);
  await assert.rejects(transfer(1, { key: 7 }), /key must be a non-empty string/);
  const options = { endpoints: [manager.endpoint], participant: {} };
  assert.throws(() => new Transactions(options), /participant is not an option/);
});

test("the error names a participant that is not registered", async () => {
  const work = transactions.run((tx) => tx.http("carol").add(1));
  await assert.rejects(work, /there is no participant carol/);
  assert.ok(new TransactionAborted("x", "conflict", "y").isTemporary);
});

test("transactions that commit at the same time share requests, and each has its own outcome", async () => {
  const ends = await Promise.allSettled(
    Array.from({ length: 20 }, (_, i) => transfer(1, i % 4 === 0 ? { key: "one of five" } : {})),
  );
  assert.ok(ends.every(({ status }) => status === "fulfilled"));
  await settled();
  assert.deepEqual([alice.balance, bob.balance], [84, 116]);
});

test("only operators can read the addresses of participants; other clients must set them", async (t) => {
  manager.deny("no operator");
  t.after(() => manager.deny(undefined));
  const endpoints = [manager.endpoint];
  const unaware = new Transactions({ endpoints });
  const work = unaware.run((tx) => tx.http("alice").add(1));
  await assert.rejects(work, /alice: only operators may read its address from the cluster/);
  const aware = new Transactions({ endpoints, participants: { alice: { url: alice.url } } });
  await aware.run((tx) => tx.http("alice").add(1));
  assert.equal(alice.balance, 101);
  await Promise.all([unaware.close(), aware.close()]);
});

test("a poll that began before an acknowledgement does not list the transaction again", async (t) => {
  t.after(() => (bob.onInDoubt = undefined));
  bob.fault = "contrary";
  const { tx } = await transfer(10);
  await until("both outcomes are recorded", () => {
    return manager.ledger.decision(tx)?.branches.every(({ state }) => state !== "pending") === true;
  });
  let polls = 0;
  bob.onInDoubt = async () => {
    if (polls++ === 0) await manager.server.acknowledge(tx);
  };
  await until("the next poll has begun", () => polls > 1);
  assert.equal(manager.ledger.unfinished.has(tx), false);
});

test("a heuristic outcome is recorded until an administrator acknowledges it", async () => {
  // An administrator rolls back what the coordinator has committed.
  bob.fault = "contrary";
  const { tx } = await transfer(10);
  const found = async () => (await manager.server.list()).transactions.find((each) => each.tx === tx);
  await until("both outcomes are recorded", async () => {
    const states = (await found())?.branches.map(({ state }) => state) ?? [];
    return states.includes("contrary") && !states.includes("pending");
  });
  assert.equal(await manager.server.acknowledge(tx), "");
  assert.equal(await found(), undefined);
  assert.equal(await transactions.outcome(tx), "committed");
});

test("a lost commit is found even if the latest one is prepared again and commits", async () => {
  const [lost, latest] = [(await transfer(1)).tx, (await transfer(2)).tx];
  await settled();
  // Simulate a failover to a replica of `bob` that has received only the prepare of the latest transaction.
  bob.done.delete(lost);
  bob.done.delete(latest);
  bob.prepared.set(latest, 2);
  await until("recovery has committed again", () => bob.done.has(latest));
  assert.deepEqual([...manager.ledger.unfinished.keys()], [lost]);
  assert.equal(await manager.server.acknowledge(lost), "");
});

test("a participant that decides a transaction stays registered until the others have ended it", async () => {
  const name = { ledger: manager.ledger.name, deadlineMs: Date.now() + 60_000 };
  const tx = branchId(txIdOf(name, "1"), "bob");
  alice.prepared.set(tx, 1);
  const refusal = await manager.server.unregister("bob");
  alice.prepared.delete(tx);
  assert.equal(refusal, `bob decides ${tx}, which has yet to end at alice`);
  assert.ok(manager.ledger.participants.has("bob"));
});
