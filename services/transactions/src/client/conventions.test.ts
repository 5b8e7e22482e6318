/** How `Transactions` follows docs/reference/conventions.md: results, signals, errors and closing. */

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test, type TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";

import { QuorateError } from "@quorate/calls";
import { JsonClient } from "@quorate/calls/node";
import { until } from "@quorate/testkit/wait";

import { startAccounts, transfer } from "../accounts.fixture.ts";
import { collecting } from "../services.fixture.ts";
import { OutcomeUnknown, Transactions } from "./index.ts";

const REASON = new Error("the user has left");
const CANCELLED = { code: "cancelled", outcome: "never", cause: REASON };
const FOREVER = new Promise<never>(() => {});

/** Calls `hook` before each request to a node. The request waits for the hook, and fails if the hook does. */
function beforeRequests(t: TestContext, hook: (path: string) => unknown): void {
  const send = Reflect.get(JsonClient.prototype, "send");
  t.mock.method(JsonClient.prototype, "send", async function (this: JsonClient, ...args: Parameters<typeof send>) {
    await hook(args[1]);
    return send.apply(this, args);
  });
}

test("run resolves to the result of its function, or to undefined if its key has committed before", async (t) => {
  const { transactions } = await startAccounts(t);
  const { signal } = new AbortController();
  const work = () => transactions.run(() => Promise.resolve(7));
  assert.equal(await transactions.run(work, { signal }), 7);
  assert.equal(getEventListeners(signal, "abort").length, 0);
  assert.equal(await transactions.run(work, { key: "a" }), 7);
  assert.equal(await transactions.run(work, { key: "a" }), undefined);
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
  const { transactions, alice } = await startAccounts(t);
  const abort = new AbortController();
  beforeRequests(t, (path) => path.includes("commit") && abort.abort());
  await transfer(transactions, { signal: abort.signal });
  assert.deepEqual([abort.signal.aborted, alice.balance], [true, 90]);
});

test("the signal of a nested run cancels the outer one, even if its reason looks like a lost connection", async (t) => {
  const { transactions } = await startAccounts(t);
  const abort = new AbortController();
  const inner = () =>
    turn().then(() => (abort.abort(Object.assign(new Error("reset"), { code: "ECONNRESET" })), FOREVER));
  await assert.rejects(
    transactions.run(() => transactions.run(inner, { signal: abort.signal })),
    { code: "cancelled" },
  );
  assert.equal(transactions.stats().retries, 0);
});

test("a signal ends each wait for a cluster that does not answer", async (t) => {
  const { transactions, manager } = await startAccounts(t);
  let abort = new AbortController();
  const fresh = () => ({ signal: (abort = new AbortController()).signal, timeoutMs: 3_600_000 });
  let silent = "/transactions";
  beforeRequests(t, (path) => path.startsWith(silent) && (abort.abort(REASON), FOREVER));
  await assert.rejects(transfer(transactions, fresh()), CANCELLED);
  await assert.rejects(transfer(transactions, { ...fresh(), key: "a" }), CANCELLED);
  await assert.rejects(transactions.outcome(manager.newTx(), fresh()), { ...CANCELLED, outcome: "unknown" });
  await assert.rejects(transactions.outcome(manager.newTx(), { timeoutMs: 1 }), { code: "unavailable" });
  silent = "/transactions/read";
  await transactions.run(async (tx) => {
    await assert.rejects(tx.keyspace("etcd").get("a", fresh()), CANCELLED);
    await assert.rejects(tx.keyspace("etcd").list("a", { timeoutMs: 1 }), { code: "unavailable" });
  });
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
  const { transactions, manager } = await startAccounts(t);
  const closing = new Transactions({ endpoints: [manager.endpoint] });
  beforeRequests(t, (path) => path.includes("commit") && closing.close({ timeoutMs: 0 }).then(() => FOREVER));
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
  const { manager, bob } = await startAccounts(t);
  const lines: { pending?: unknown; err?: unknown }[] = [];
  const transactions = new Transactions({ endpoints: [manager.endpoint], logger: collecting(lines) });
  t.after(() => transactions.close());
  await transactions.run(async (tx) => {
    bob.stuck = tx.id;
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
    { participants: { shop: url }, tls: {} },
    { endpoints: "node:1" },
    { endpoints: ["node:1"], retry: 3 },
    { endpoints: ["node:1"], tls: { certificate: "" } },
    { endpoints: ["node:1"], connections: "5" },
    { endpoints: ["node:1"], logger: {} },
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
  await transactions.run(async (tx) => {
    const keys = tx.keyspace("etcd");
    await assert.rejects(keys.get(7 as never), TypeError);
    await assert.rejects(keys.put("a", [1] as never), TypeError);
    await assert.rejects(keys.put("a", "1", { ttlMs: 1 } as never), TypeError);
    await assert.rejects(
      transactions.run(() => FOREVER, { isolation: "snapshot" as never }),
      RangeError,
    );
  });
});
