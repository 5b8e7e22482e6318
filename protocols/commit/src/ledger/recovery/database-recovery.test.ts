import assert from "node:assert/strict";
import { test } from "node:test";

import type { TxId } from "../../outcome.ts";
import { branchId } from "../names.ts";
import { DAY_MS, failure, TestInstance } from "../instance.fixture.ts";
import type { Resource } from "../resource.ts";
import { Future, type Reply } from "../task.ts";

/** Long enough for recovery to delete old marker rows once, even if some polls have failed. */
const SWEEPS_MS = 150_000;

function allCommitted(txs: readonly TxId[]): Reply<ReadonlySet<TxId>> {
  return Future.of(new Set(txs));
}

/** A fake database that reports every transaction as committed, until recovery deletes its old rows. */
function deciding(): Partial<Resource> & { sweeps: number } {
  const database: ReturnType<typeof deciding> = {
    sweeps: 0,
    committed: (txs) => allCommitted(database.sweeps === 0 ? txs : []),
    decide: () => Future.of("committed"),
    forget: () => Future.of(void database.sweeps++),
  };
  return database;
}

/** A fake participant with one prepared branch. The database `orders` decides the outcome of that transaction. */
function following(id: TxId): Partial<Resource> & { readonly prepared: Set<TxId> } {
  const prepared = new Set([branchId(id, "orders")]);
  return {
    prepared,
    inDoubt: () => Future.of([...prepared]),
    committed: allCommitted,
    settle: (tx) => Future.of(void prepared.delete(tx)),
  };
}

function gapsOf(times: readonly number[]): readonly number[] {
  return times.slice(1).map((ms, index) => ms - times[index]!);
}

test("the interval of polls grows to no more than 2 s during an outage, and a success resets it", () => {
  const instance = new TestInstance();
  const times = { stock: [] as number[], orders: [] as number[] };
  const failing = new Set([2, 3, 4, 5, 6, 7, 9]);
  const inDoubt = (name: keyof typeof times) => (): Reply<readonly TxId[]> => {
    const count = times[name].push(instance.now());
    return name === "stock" && failing.has(count) ? failure("connection lost") : Future.of([]);
  };
  instance.recover({ stock: { inDoubt: inDoubt("stock") }, orders: { inDoubt: inDoubt("orders") } });
  instance.pass(17_000);
  assert.deepEqual(gapsOf(times.stock), [1000, 2000, 2000, 2000, 2000, 2000, 2000, 1000, 2000]);
  assert.deepEqual(new Set(gapsOf(times.orders)), new Set([1000]));
  assert.deepEqual(
    instance.events.map(({ type }) => type),
    ["unreachable", "reachable", "unreachable", "reachable"],
  );
});

test(`a database keeps its decisions until an unreachable participant answers`, () => {
  const [instance, orders] = [new TestInstance(), deciding()];
  const stock: Partial<Resource> = { inDoubt: () => failure("connection lost") };
  instance.recover({ orders, stock });
  instance.pass(SWEEPS_MS);
  const before = orders.sweeps;
  delete stock.inDoubt;
  instance.pass(SWEEPS_MS);
  assert.deepEqual([before, orders.sweeps > 0], [0, true]);
});

test("all old marker rows are removed", () => {
  const instance = new TestInstance();
  const txs = Array.from({ length: 2500 }, (_, index) => instance.newTx(String(index)));
  const rows = new Set(txs);
  instance.recover({
    stock: {
      committed: allCommitted,
      markers: () => Future.of([...rows].slice(0, 1000)),
      forget: (old) => Future.of(old.forEach((tx) => rows.delete(tx))),
    },
  });
  instance.pass(SWEEPS_MS);
  assert.equal(rows.size, 0);
});

test("a database keeps an old decision until it has been applied to the branch that is still prepared", () => {
  const instance = new TestInstance();
  const [orders, stock] = [deciding(), following(instance.newTx("1", -2 * DAY_MS))];
  const databases = { orders: { ...orders, committed: () => new Future<never>() } as Partial<Resource>, stock };
  instance.recover(databases);
  instance.pass(SWEEPS_MS);
  databases.orders = orders;
  instance.pass(SWEEPS_MS);
  assert.deepEqual([stock.prepared.size, orders.sweeps > 0], [0, true]);
});

test("after the machine was suspended, decisions are kept until each participant has listed its branches again", () => {
  const [instance, orders] = [new TestInstance(), deciding()];
  const stock: Partial<Resource> = {};
  instance.recover({ orders, stock });
  instance.pass(55_000);
  stock.inDoubt = () => new Future();
  instance.nowMs += DAY_MS;
  instance.pass(10_000);
  assert.equal(orders.sweeps, 0);
});

test("polls go on while the removal of old marker rows is slow", () => {
  const instance = new TestInstance();
  const times: number[] = [];
  let sweeps = 0;
  const inDoubt = () => (times.push(instance.now()), Future.of([]));
  instance.recover({ stock: { inDoubt, markers: () => (sweeps++, new Future()) } });
  instance.pass(SWEEPS_MS);
  assert.deepEqual([sweeps > 0, new Set(gapsOf(times))], [true, new Set([1000])]);
});
