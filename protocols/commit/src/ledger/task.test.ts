import assert from "node:assert/strict";
import { test } from "node:test";

import { failure, resultNow, TestInstance } from "./instance.fixture.ts";
import { Future, start, type Task, together, wait } from "./task.ts";
import { Timeout, withDeadline } from "./timers.ts";

test("a task that waits for many already resolved replies does not overflow the stack", () => {
  const count = function* (): Task<number> {
    let sum = 0;
    for (let i = 0; i < 50_000; i++) sum += yield* wait(Future.of(1));
    return sum;
  };
  assert.equal(resultNow(start(count())), 50_000);
});

test("tasks that run together have results in their order, and fail with the first error", () => {
  const slow = new Future<number>();
  const both = start(together([wait(slow), wait(Future.of(2))]));
  assert.match(String(resultNow(start(together([wait(slow), wait(failure("early"))])))), /early/);
  slow.resolve(1);
  assert.deepEqual(resultNow(both), [1, 2]);
});

test("a reply after the deadline does not replace the timeout", () => {
  const [instance, late] = [new TestInstance(), new Future<number>()];
  const limited = start(withDeadline(instance, 500, wait(late)));
  instance.pass(500);
  late.resolve(1);
  assert.ok(resultNow(limited) instanceof Timeout);
});
