import assert from "node:assert/strict";
import { test } from "node:test";

import { LISTED_LOCKS, LockQueues } from "./lock-queues.ts";

function withThree(orders: readonly number[]): LockQueues {
  const locks = new LockQueues();
  for (const order of orders) locks.enter("job", `p${order}`, order);
  return locks;
}

test("the oldest participant holds a lock, in whatever order a snapshot contains them", () => {
  const held = [{ name: "job", holder: "p1", waiting: 2 }];
  for (const orders of [
    [1, 2, 3],
    [3, 1, 2],
    [2, 3, 1],
  ]) {
    assert.deepEqual(withThree(orders).list(), held);
  }
});

test("the next holder is the oldest one that is left", () => {
  const locks = withThree([3, 1, 2]);
  locks.leave("job", "p1");
  assert.deepEqual(locks.list(), [{ name: "job", holder: "p2", waiting: 1 }]);
  locks.enter("job", "p4", 4);
  locks.leave("job", "p2");
  locks.leave("job", "p3");
  assert.deepEqual(locks.list(), [{ name: "job", holder: "p4", waiting: 0 }]);
  locks.leave("job", "p4");
  assert.deepEqual(locks.list(), []);
});

test("a holder that changes its entry keeps the lock", () => {
  const locks = withThree([1, 2, 3]);
  locks.leave("job", "p1");
  locks.enter("job", "p1", 1);
  assert.equal(locks.list()[0]!.holder, "p1");
});

test("the list has a limit", () => {
  const locks = new LockQueues();
  for (let i = 0; i <= LISTED_LOCKS; i++) locks.enter(`lock${i}`, "p", i);
  assert.equal(locks.list().length, LISTED_LOCKS);
});
