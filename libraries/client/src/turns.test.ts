import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { connect, type Transaction } from "./index.ts";
import { Turns } from "./turns.ts";

test("a turn ends by itself after a second", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const turns = new Turns();
  await turns.take(["a"]).begun;
  const next = turns.take(["a"]);
  const hasBegun = () => Promise.race([next.begun.then(() => true), new Promise((end) => setImmediate(end, false))]);
  assert.equal(await hasBegun(), false);
  t.mock.timers.tick(1000);
  assert.equal(await hasBegun(), true);
  next.end();
});

test("a transaction that only reads does not wait in line, and one that writes does", async () => {
  await using q = connect("memory://read-only-txn");
  const increment = async (tx: Transaction): Promise<number> => {
    const value = Number((await tx.get("n")) ?? 0) + 1;
    tx.put("n", String(value));
    return value;
  };
  // All but the first conflict, and then stay in their turns until the gate opens.
  const gate = Promise.withResolvers<void>();
  let runs = 0;
  const line = Array.from({ length: 10 }, () =>
    q.txn(async (tx) => (++runs > 10 && (await gate.promise), increment(tx))),
  );
  await until(() => runs > 10);
  const late = q.txn(increment);
  try {
    assert.equal(await q.txn((tx) => tx.get("n")), "1");
    assert.ok(runs < 19, "the reader has waited for the whole line");
  } finally {
    gate.resolve();
  }
  await Promise.all(line);
  assert.equal(await late, 11);
});
