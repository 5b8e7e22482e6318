/** How `Transactions` follows docs/reference/conventions.md: results, signals, errors and closing. */

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";

import { QuorateError } from "@quorate/calls";
import { until } from "@quorate/testkit/wait";

import { startAccounts, transfer } from "../accounts.fixture.ts";
import { collecting } from "../services.fixture.ts";
import { OutcomeUnknown, Transactions } from "./index.ts";

const REASON = new Error("the user has left");
const CANCELLED = { code: "cancelled", outcome: "never", cause: REASON };
const FOREVER = new Promise<never>(() => {});

test("run resolves to the result of its function", async (t) => {
  const { transactions } = await startAccounts(t);
  const { signal } = new AbortController();
  const work = () => transactions.run(() => Promise.resolve(7));
  assert.equal(await transactions.run(work, { signal }), 7);
  assert.equal(getEventListeners(signal, "abort").length, 0);
});

test("a signal that aborts before the decision rolls back, even after the branches are prepared", async (t) => {
  const { transactions, alice, bob } = await startAccounts(t);
  await assert.rejects(transfer(transactions, { signal: AbortSignal.abort(REASON) }), CANCELLED);
  const abort = new AbortController();
  t.mock.method(bob.prepared, "set", () => abort.abort(REASON));
  await assert.rejects(transfer(transactions, { signal: abort.signal }), CANCELLED);
  assert.deepEqual([alice.balance, alice.prepared.size], [100, 0]);
});

test("after the decision has been requested, run ignores its signal and reports the commit", async (t) => {
  const { transactions, alice, memory } = await startAccounts(t);
  const abort = new AbortController();
  memory.beforeCommit = () => abort.abort();
  await transfer(transactions, { signal: abort.signal });
  assert.deepEqual([abort.signal.aborted, alice.balance], [true, 90]);
});

test("a signal ends the wait for the outcome from a database that does not answer", async (t) => {
  const { transactions, memory } = await startAccounts(t);
  const { tx } = await transfer(transactions);
  const abort = new AbortController();
  memory.decide = () => (abort.abort(REASON), FOREVER);
  const options = { signal: abort.signal, timeoutMs: 3_600_000 };
  await assert.rejects(transactions.outcome(tx, options), { ...CANCELLED, outcome: "unknown" });
  await assert.rejects(transactions.outcome(tx, { timeoutMs: 1 }), { code: "unavailable" });
});

test("after its timeout, close rolls back a run that is still working", async (t) => {
  const { transactions } = await startAccounts(t);
  let isWorking = false;
  const running = transactions.run(() => ((isWorking = true), FOREVER), { timeoutMs: 3_600_000 });
  const rejected = assert.rejects(running, { code: "closed", outcome: "never" });
  await until("the work has begun", () => isWorking);
  await Promise.all([transactions.close({ timeoutMs: 0 }), transactions[Symbol.asyncDispose](), rejected]);
  await assert.rejects(transfer(transactions), { code: "closed" });
});

test("a commit without an answer rejects with the name under which its outcome can be asked for", async (t) => {
  const { transactions, memory, open } = await startAccounts(t);
  const closing = open();
  t.mock.method(memory, "decide", () => FOREVER, { times: 1 });
  memory.beforeCommit = () => closing.close({ timeoutMs: 0 }).then(() => FOREVER);
  const error: unknown = await transfer(closing, { timeoutMs: 3_600_000 }).catch((each: unknown) => each);
  assert.ok(error instanceof OutcomeUnknown && error instanceof QuorateError);
  assert.deepEqual([error.code, error.outcome, closing.stats().unknown], ["unavailable", "unknown", 1]);
  assert.equal(await transactions.outcome(error.tx, { timeoutMs: Infinity }), "aborted");
});

test("a participant that fails to prepare causes a QuorateError", async (t) => {
  const { transactions, bob } = await startAccounts(t);
  bob.refusal = "the account is closed";
  await assert.rejects(transfer(transactions), { code: "participant", participant: "bob", outcome: "never" });
});

test("what goes wrong after the commit is logged, and run resolves", async (t) => {
  const { open, bob } = await startAccounts(t);
  const lines: { pending?: unknown; err?: unknown }[] = [];
  const transactions = open({ logger: collecting(lines) });
  await transactions.run(async (tx) => {
    bob.stuck = `${tx.id}.memory`;
    await tx.http("bob").add(1);
    tx.afterCommit(() => Promise.reject(REASON));
  });
  assert.deepEqual(
    lines.map(({ pending, err }) => pending ?? err),
    [["bob"], REASON],
  );
});

test("a caller's mistake is a TypeError or a RangeError", async (t) => {
  const { transactions } = await startAccounts(t);
  const url = "postgres://db/shop";
  for (const options of [
    { participants: { Shop: url } },
    { participants: { shop: "db/shop" } },
    { participants: { shop: { url, password: "x" } } },
    {},
    { participants: { shop: url }, endpoints: ["node:1"] },
    { participants: { shop: url }, retry: 3 },
    { participants: { shop: url }, connections: "5" },
    { participants: { shop: url }, logger: {} },
  ]) {
    assert.throws(() => new Transactions(options as never), TypeError, JSON.stringify(options));
  }
  await assert.rejects(
    transactions.run(async () => {}, { retry: 3 as never }),
    TypeError,
  );
  await assert.rejects(transactions.run("SELECT 1" as never), TypeError);
  await assert.rejects(
    transactions.run(() => FOREVER, null as never),
    TypeError,
  );
  await assert.rejects(transactions.outcome(7 as never), TypeError);
  await assert.rejects(transactions.close({ timeoutMs: -1 }), RangeError);
  await transactions.run(async () => {
    await assert.rejects(
      transactions.run(() => FOREVER, { isolation: "snapshot" as never }),
      RangeError,
    );
  });
});
