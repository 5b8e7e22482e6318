import assert from "node:assert/strict";
import { test } from "node:test";

import type { TxId } from "../../outcome.ts";
import { branchId } from "../names.ts";
import { DAY_MS, failure, TestNode } from "../node.fixture.ts";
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

function commitAtStock(node: TestNode, tx: TxId): void {
  node.apply({ type: "commit", tx, attempt: "1", key: "", participants: ["stock"] });
}

function confirmAtStock(node: TestNode, tx: TxId = node.newTx("0")): void {
  commitAtStock(node, tx);
  node.apply({ type: "report", branches: [{ tx, participant: "stock", state: "done" }] });
}

function gapsOf(times: readonly number[]): readonly number[] {
  return times.slice(1).map((ms, index) => ms - times[index]!);
}

test("the interval of polls doubles with each failure up to 30 s, and a success resets it", () => {
  const node = new TestNode();
  const times = { stock: [] as number[], orders: [] as number[] };
  const failing = new Set([2, 3, 4, 5, 6, 7, 9]);
  const inDoubt = (name: keyof typeof times) => (): Reply<readonly TxId[]> => {
    const count = times[name].push(node.now());
    return name === "stock" && failing.has(count) ? failure("connection lost") : Future.of([]);
  };
  node.recover({ stock: { inDoubt: inDoubt("stock") }, orders: { inDoubt: inDoubt("orders") } });
  node.pass(95_000);
  assert.deepEqual(gapsOf(times.stock), [1000, 2000, 4000, 8000, 16_000, 30_000, 30_000, 1000, 2000]);
  assert.deepEqual(new Set(gapsOf(times.orders)), new Set([1000]));
  assert.deepEqual(
    node.events.map(({ type }) => type),
    ["unreachable", "reachable", "unreachable", "reachable"],
  );
});

for (const end of ["answers", "is unregistered"]) {
  test(`a database keeps its decisions until an unreachable participant ${end}`, () => {
    const [node, orders] = [new TestNode(), deciding()];
    const stock: Partial<Resource> = { inDoubt: () => failure("connection lost") };
    node.recover({ orders, stock });
    node.pass(SWEEPS_MS);
    const before = orders.sweeps;
    if (end === "answers") delete stock.inDoubt;
    else node.apply({ type: "unregister", name: "stock" });
    node.pass(SWEEPS_MS);
    assert.deepEqual([before, orders.sweeps > 0], [0, true]);
  });
}

test("all old marker rows are removed, and those of heuristic outcomes are reported once", () => {
  const node = new TestNode();
  const txs = Array.from({ length: 2500 }, (_, index) => node.newTx(String(index)));
  const rows = new Set(txs);
  node.recover({
    stock: {
      committed: allCommitted,
      markers: () => Future.of([...rows].slice(0, 1000)),
      forget: (old) => Future.of(old.forEach((tx) => rows.delete(tx))),
    },
  });
  node.apply({ type: "abort", tx: txs[0]! });
  for (const tx of txs.slice(1)) confirmAtStock(node, tx);
  node.pass(SWEEPS_MS);
  const branches = [{ tx: txs[0], participant: "stock", state: "contrary" }];
  assert.deepEqual([rows.size, node.commands], [0, [{ type: "report", branches }]]);
});

test("the marker row of a heuristic outcome stays until the ledger has recorded that", () => {
  const node = new TestNode();
  const tx = node.newTx("1");
  const rows = new Set([tx]);
  node.recover({ stock: { markers: () => Future.of([...rows]), forget: () => Future.of(rows.clear()) } });
  node.apply({ type: "abort", tx });
  for (const hasQuorum of [false, true]) {
    node.hasQuorum = hasQuorum;
    node.pass(SWEEPS_MS);
  }
  assert.deepEqual([rows.size, node.ledger.unfinished.has(tx)], [0, true]);
});

test("a database keeps an old decision until a prepared branch has followed it", () => {
  const node = new TestNode();
  const [orders, stock] = [deciding(), following(node.newTx("1", -2 * DAY_MS))];
  const databases = { orders: { ...orders, committed: () => new Future<never>() } as Partial<Resource>, stock };
  node.recover(databases);
  node.pass(SWEEPS_MS);
  databases.orders = orders;
  node.pass(SWEEPS_MS);
  assert.deepEqual([stock.prepared.size, orders.sweeps > 0], [0, true]);
});

test("a leader without a quorum removes no decision that a prepared branch needs", () => {
  const [node, orders] = [new TestNode(), deciding()];
  node.recover({ orders, stock: following(node.newTx("1", -2 * DAY_MS)) });
  node.hasQuorum = false;
  node.pass(SWEEPS_MS);
  assert.equal(orders.sweeps, 0);
});

test("after a suspension, decisions are kept until each participant has listed its branches again", () => {
  const [node, orders] = [new TestNode(), deciding()];
  const stock: Partial<Resource> = {};
  node.recover({ orders, stock });
  node.pass(55_000);
  stock.inDoubt = () => new Future();
  node.nowMs += DAY_MS;
  node.pass(10_000);
  assert.equal(orders.sweeps, 0);
});

for (const isReplica of [false, true]) {
  const fact = isReplica ? "stays prepared on a replica" : "follows its decision on a primary";
  test(`while marker rows cannot be read, a branch ${fact}`, () => {
    const node = new TestNode();
    const stock = following(node.newTx("1", 60_000));
    stock.committed = () => failure("lock timeout");
    stock.checkPrimary = () => (isReplica ? failure("replica") : Future.of(undefined));
    node.recover({ orders: deciding(), stock });
    confirmAtStock(node);
    node.pass(20_000);
    assert.equal(stock.prepared.size, isReplica ? 1 : 0);
  });
}

test("a lost commit is reported although a prepared branch cannot be ended", () => {
  const node = new TestNode();
  const stock = following(node.newTx("1", -1000));
  stock.committed = () => allCommitted([]);
  stock.settle = () => failure("connection lost");
  node.recover({ orders: deciding(), stock });
  confirmAtStock(node);
  node.pass(1000);
  assert.deepEqual(
    node.events.map(({ type }) => type),
    ["heuristic", "unreachable"],
  );
});

test("a fail-over in the middle of a poll does not hide a lost commit behind a later one", () => {
  const node = new TestNode();
  const [lost, later] = [node.newTx("1"), node.newTx("2")];
  let rows = [lost];
  const committed = (txs: readonly TxId[]) => {
    if (txs.includes(later)) rows = [later];
    return allCommitted(txs.filter((tx) => rows.includes(tx)));
  };
  node.recover({ stock: { committed } });
  confirmAtStock(node, lost);
  node.pass(1000);
  commitAtStock(node, later);
  node.pass(10_000);
  assert.deepEqual(node.events, [{ type: "heuristic", participant: "stock", tx: lost }]);
});

test("failing polls keep only the ended transactions that may have a heuristic outcome", () => {
  const node = new TestNode();
  const [aborted, committed] = [node.newTx("a"), node.newTx("c")];
  const txs = [aborted, committed, node.newTx("o", -2 * DAY_MS), branchId(node.newTx("d"), "orders")];
  let polls = 0;
  const checked: TxId[] = [];
  const stock: Partial<Resource> = {
    inDoubt: () => Future.of(++polls === 1 ? txs : []),
    committed: (asked) => {
      if (polls <= 3) return failure("lock timeout");
      checked.push(...asked.filter((tx) => txs.includes(tx)));
      return allCommitted(asked);
    },
  };
  node.recover({ orders: {}, stock });
  confirmAtStock(node);
  node.pass(1000);
  node.apply({ type: "abort", tx: aborted });
  node.apply({ type: "commit", tx: committed, attempt: "1", key: "", participants: [] });
  node.pass(20_000);
  assert.deepEqual(checked, [aborted]);
  assert.deepEqual(node.events.at(-2), { type: "heuristic", participant: "stock", tx: aborted });
});

test("polls go on while the removal of old marker rows is slow", () => {
  const node = new TestNode();
  const times: number[] = [];
  let sweeps = 0;
  const inDoubt = () => (times.push(node.now()), Future.of([]));
  node.recover({ stock: { inDoubt, markers: () => (sweeps++, new Future()) } });
  node.pass(SWEEPS_MS);
  assert.deepEqual([sweeps > 0, new Set(gapsOf(times))], [true, new Set([1000])]);
});
