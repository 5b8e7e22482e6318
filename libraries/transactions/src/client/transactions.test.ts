import assert from "node:assert/strict";
import { test } from "node:test";

import { branchId } from "@quorate/commit/ledger";
import { until } from "@quorate/testkit/wait";

import { startAccounts, transfer } from "../accounts.fixture.ts";
import { newId } from "../observer.fixture.ts";
import { type DistributedTransaction, Transactions } from "./index.ts";

const lateTx = () => branchId(newId(-1, "memory000"), "memory");

test("a transaction commits at all participants", async (t) => {
  const { transactions, alice, bob } = await startAccounts(t);
  const { tx, pending } = await transfer(transactions);
  assert.deepEqual([alice.balance, bob.balance, pending], [90, 110, []]);
  assert.equal(await transactions.outcome(tx), "committed");
});

test("nothing is committed if one participant refuses, even while another is still preparing", async (t) => {
  const { transactions, alice, bob } = await startAccounts(t);
  bob.refusal = "the account is closed";
  for (const prepareMs of [0, 100]) {
    alice.prepareMs = prepareMs;
    await assert.rejects(transfer(transactions), /the account is closed/);
    assert.deepEqual([alice.balance, bob.balance, alice.prepared.size], [100, 100, 0]);
  }
});

test("an error of the application ends the transaction and is thrown on", async (t) => {
  const { transactions, alice } = await startAccounts(t);
  const work = transactions.run(async (tx) => {
    await tx.http("alice").add(-10);
    throw new RangeError("too much");
  });
  await assert.rejects(work, RangeError);
  assert.equal(alice.balance, 100);
});

test("after the answer to a commit was lost, run finds out that it has committed", async (t) => {
  const { transactions, memory, alice } = await startAccounts(t);
  memory.losesAnswers = true;
  await transfer(transactions);
  assert.deepEqual([alice.balance, transactions.stats().retries], [90, 0]);
});

test("after the request to commit was lost, run rolls back, and tries again only with retry", async (t) => {
  const { transactions, memory, alice } = await startAccounts(t);
  let commits = 0;
  memory.beforeCommit = () => ++commits > 2;
  const lost = { code: "aborted", message: /the connection to memory was lost/ };
  await assert.rejects(transfer(transactions, { retry: false }), lost);
  assert.deepEqual([alice.balance, alice.prepared.size], [100, 0]);
  await transfer(transactions);
  assert.deepEqual([alice.balance, commits], [90, 3]);
});

test("recovery commits at a participant that was unreachable", async (t) => {
  const { transactions, open, bob } = await startAccounts(t);
  bob.fault = "unreachable";
  assert.deepEqual((await transfer(transactions)).pending, ["bob"]);
  open();
  await until("recovery has committed", () => bob.balance === 110);
});

test("recovery aborts the branches of a failed client after the deadline, even if one cannot be ended", async (t) => {
  const { transactions, open, alice } = await startAccounts(t);
  const [stuck, free] = [lateTx(), lateTx()];
  alice.stuck = stuck;
  alice.prepared.set(stuck, -10).set(free, -10);
  open();
  await until("the second branch has ended", () => !alice.prepared.has(free));
  assert.deepEqual([alice.prepared.has(stuck), alice.balance], [true, 100]);
  assert.equal(await transactions.outcome(free), "aborted");
});

test("recovery reports a branch that another database of the same name decides, and leaves it prepared", async (t) => {
  const { open, alice } = await startAccounts(t);
  alice.prepared.set(branchId(newId(-1, "another00"), "memory"), -10);
  const transactions = open();
  await until("the branch is reported", () => transactions.stats().participants["alice"]!.undecidable === 1);
  assert.equal(alice.prepared.size, 1);
});

test("a run whose function outlasts its time limit commits nothing", async (t) => {
  const { transactions, alice } = await startAccounts(t);
  await transfer(transactions);
  const work = (tx: DistributedTransaction) =>
    tx
      .http("alice")
      .add(-10)
      .then(() => new Promise(() => {}));
  await assert.rejects(transactions.run(work, { timeoutMs: 50 }), /time limit/);
  assert.equal(alice.balance, 90);
});

test("writes through a transaction that has ended are rejected", async (t) => {
  const { transactions } = await startAccounts(t);
  const kept = await transactions.run(async (tx) => (await tx.http("alice").add(1), tx));
  await assert.rejects(kept.http("alice").add(1), /the transaction has ended/);
});

test("a misspelled or invalid option is refused before the work", async (t) => {
  const { transactions } = await startAccounts(t);
  const run = (options: object) => transactions.run(() => assert.fail(), options);
  await assert.rejects(run({ timeoutMs: 7_200_001 }), /between 1 and one hour/);
  await assert.rejects(run({ idempotencyKey: "a" }), /idempotencyKey is not an option/);
  await assert.rejects(run({ timeoutMs: "5000" }), /must be a positive number/);
  await assert.rejects(run({ key: 7 }), /key must be a non-empty string/);
  assert.throws(() => new Transactions({ participant: {} } as never), /participant is not an option/);
});

test("the error names a participant that does not exist", async (t) => {
  const { transactions } = await startAccounts(t);
  const work = transactions.run((tx) => tx.http("carol").add(1));
  await assert.rejects(work, /there is no participant carol/);
});
