/**
 * Isolation across databases, as docs/guides/transactions.md describes it. In each case a second transaction runs in the
 * middle of a first one, so that no serial order explains the result if both commit.
 */

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";

import type { Transaction } from "../client/index.ts";
import { query, transactions } from "./databases.fixture.ts";
import { codeOf } from "./participant.ts";

const SELECT = "SELECT amount FROM items";
const CHANGE = "UPDATE items SET amount = amount - 1";
const INSERT = "INSERT INTO items VALUES (2, -1)";
const PATIENT = { timeoutMs: 60_000 };

/** The statements of a read in PostgreSQL. */
const READS = {
  SERIALIZABLE: ["SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", SELECT],
  "FOR SHARE": [`${SELECT} FOR SHARE`],
  "LOCK TABLE": ["LOCK TABLE items IN SHARE MODE", SELECT],
};
type Mode = keyof typeof READS;

beforeEach(async () => {
  await transactions.run(async (tx) => {
    for (const name of ["a", "b", "m"]) {
      await query(tx, name, "DELETE FROM items");
      await query(tx, name, "INSERT INTO items VALUES (1, 1)");
    }
  }, PATIENT);
});

/** The sum of the amounts in the databases. In MariaDB the read is the one that its level SERIALIZABLE makes. */
async function sum(tx: Transaction, mode: Mode, ...names: readonly string[]): Promise<number> {
  let total = 0;
  for (const name of names) {
    for (const text of name === "m" ? [`${SELECT} LOCK IN SHARE MODE`] : READS[mode]) {
      for (const row of await query(tx, name, text)) total += Number(row["amount"]);
    }
  }
  return total;
}

/** Runs the second transaction. It gives up if it has to wait for a lock in the database `name`. */
async function interfere(name: string, work: (tx: Transaction) => Promise<unknown>): Promise<void> {
  const blocked = new Error("blocked");
  const run = transactions.run(async (tx) => {
    await query(
      tx,
      name,
      name === "m" ? "SET innodb_lock_wait_timeout = 1" : "SET LOCAL lock_timeout = 200",
    );
    await work(tx).catch((error: unknown) => {
      throw ["55P03", "ER_LOCK_WAIT_TIMEOUT"].includes(codeOf(error)) ? blocked : error;
    });
  }, PATIENT);
  await run.catch((error: unknown) => assert.equal(error, blocked));
}

async function resultOf(work: (tx: Transaction) => Promise<number>): Promise<number | undefined> {
  const result = await transactions.run(work, PATIENT);
  assert.ok(result.outcome === "committed");
  return result.value;
}

for (const [mode, other, write, isSerializable] of [
  ["SERIALIZABLE", "b", CHANGE, false],
  ["FOR SHARE", "b", CHANGE, true],
  ["FOR SHARE", "b", INSERT, false],
  ["LOCK TABLE", "b", INSERT, true],
  ["FOR SHARE", "m", CHANGE, true],
  ["LOCK TABLE", "m", INSERT, true],
] as const) {
  const reads = other === "m" ? "LOCK IN SHARE MODE in MariaDB" : `${mode} in PostgreSQL`;
  const fact = `${reads} ${isSerializable ? "prevents" : "allows"}`;
  const rows = write === INSERT ? "new rows" : "existing rows";

  test(`${fact} write skew across databases, with ${rows}`, async () => {
    // Each transaction takes 1 if the sum is 2.
    await transactions.run(async (first) => {
      const seen = await sum(first, mode, "a", other);
      await interfere(other, async (second) => {
        if ((await sum(second, mode, "a", other)) === 2) await query(second, other, write);
      });
      if (seen === 2) await query(first, "a", write);
    }, PATIENT);
    assert.equal(await resultOf((tx) => sum(tx, mode, "a", other)), isSerializable ? 1 : 0);
  });

  test(`${fact} a read of half a transfer, with ${rows}`, async () => {
    const to = other === "m" ? "a" : "m";
    const seen = await resultOf(async (first) => {
      const before = await sum(first, mode, other);
      await interfere(other, async (second) => {
        await sum(second, mode, other, to);
        await query(second, other, write);
        await query(second, to, "UPDATE items SET amount = amount + 1");
      });
      return before + (await sum(first, mode, to));
    });
    assert.equal(seen, isSerializable ? 2 : 3);
  });
}
