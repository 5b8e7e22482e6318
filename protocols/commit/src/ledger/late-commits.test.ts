import assert from "node:assert/strict";
import { test } from "node:test";

import type { TxId } from "../outcome.ts";
import { failure, resultNow, TestInstance } from "./instance.fixture.ts";
import { LateCommits } from "./late-commits.ts";
import { Future, type Reply, start } from "./task.ts";

/** Starts waits at `orders`, whose listings the test answers. `stock` answers at once. */
function setUp(committed: (txs: readonly TxId[]) => Reply<ReadonlySet<TxId>>) {
  const timers = new TestInstance();
  const listings: Future<readonly TxId[]>[] = [];
  const counts = { ended: 0, questions: 0 };
  const lateCommits = new LateCommits({
    timers,
    inDoubt: () => listings[listings.push(new Future()) - 1]!,
    committed: (_, txs) => (counts.questions++, committed(txs)),
  });
  const begin = (isOver = () => false): Reply<void> => {
    const reply = start(lateCommits.waitAt("orders", ["stock"], isOver));
    reply.then(
      () => counts.ended++,
      () => {},
    );
    return reply;
  };
  return { timers, listings, counts, begin, tx: (random: string) => `${timers.newTx(random)}.stock` };
}

const decided = (txs: readonly TxId[]) => Future.of(new Set(txs.filter((tx) => tx.endsWith(".decided"))));

test("a wait ends when the decided transactions have committed, whatever else is prepared", () => {
  const { timers, listings, counts, begin, tx } = setUp(decided);
  const [late, undecided] = [tx("decided"), tx("open")];
  begin();
  listings[0]!.resolve([late, undecided]);
  listings[1]!.resolve([late, undecided]);
  timers.pass(1);
  assert.equal(counts.ended, 0);
  listings[2]!.resolve([undecided, tx("decided")]);
  assert.deepEqual(counts, { ended: 1, questions: 1 });
});

test("waits that begin during a listing share the next one, and its question to the other database", () => {
  const { listings, counts, begin, tx } = setUp(decided);
  for (let count = 0; count < 3; count++) begin();
  listings[0]!.resolve([]);
  assert.deepEqual(counts, { ended: 1, questions: 0 });
  listings[1]!.resolve([tx("open")]);
  assert.deepEqual([counts, listings.length], [{ ended: 3, questions: 1 }, 2]);
});

test("a listing without an answer does not stop the later ones", () => {
  const { timers, listings, counts, begin } = setUp(decided);
  begin();
  begin();
  timers.pass(1000);
  listings[1]!.resolve([]);
  assert.equal(counts.ended, 1);
});

test("a wait fails if the other database cannot say what has committed", () => {
  const { listings, begin, tx } = setUp(() => failure("connection lost"));
  const reply = begin();
  listings[0]!.resolve([tx("decided")]);
  assert.deepEqual(resultNow(reply), new Error("connection lost"));
});

test("a wait sends no further listing once its caller has given up", () => {
  const { listings, counts, begin, tx } = setUp(decided);
  begin(() => true);
  listings[0]!.resolve([tx("decided")]);
  assert.deepEqual([counts.ended, listings.length], [1, 1]);
});

test("a wait asks each other database, by the name that a transaction has there", () => {
  const timers = new TestInstance();
  const id = timers.newTx("late");
  const asked: (readonly [string, readonly TxId[]])[] = [];
  const lateCommits = new LateCommits({
    timers,
    inDoubt: () => Future.of([`${id}.stock`]),
    committed: (name, txs) => (asked.push([name, txs]), Future.of(new Set())),
  });
  start(lateCommits.waitAt("orders", ["audit", "stock"], () => false));
  assert.deepEqual(asked, [
    ["audit", [`${id}.stock`]],
    ["stock", [id]],
  ]);
});
