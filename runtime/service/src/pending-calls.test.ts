import assert from "node:assert/strict";
import { test } from "node:test";

import { FakeClock } from "./conformance/fake-clock.ts";
import { PendingCalls } from "./pending-calls.ts";

class FakeCall {
  expired = false;

  expire(): void {
    this.expired = true;
  }
}

test("a call waits at least the timeout and at most a third longer", () => {
  for (let offset = 0; offset < 400; offset += 7) {
    const clock = new FakeClock();
    const pending = new PendingCalls<FakeCall>(900, clock);
    const call = new FakeCall();
    clock.pass(offset);
    const entry = pending.add(call);
    clock.pass(899);
    assert.equal(call.expired, false);
    clock.pass(302);
    assert.equal(call.expired, true);
    assert.equal(pending.size, 0);
    assert.equal(pending.settle(entry), false);
  }
});

test("a call that has ended does not expire", () => {
  const clock = new FakeClock();
  const pending = new PendingCalls<FakeCall>(900, clock);
  const call = new FakeCall();
  const entry = pending.add(call);
  clock.pass(700);
  assert.equal(pending.settle(entry), true);
  assert.equal(pending.size, 0);
  clock.pass(5000);
  assert.equal(call.expired, false);
});

test("calls end in any order, and the others stay pending", () => {
  for (let ended = 0; ended < 16; ended++) {
    const pending = new PendingCalls<FakeCall>(900, new FakeClock());
    const entries = [0, 1, 2, 3].map(() => pending.add(new FakeCall()));
    for (const i of [2, 0, 3, 1]) if ((ended >> i) & 1) pending.settle(entries[i]!);
    entries.push(pending.add(new FakeCall()));
    const left = pending.take().map((call) => entries.findIndex((entry) => entry.call === call));
    const expected = [0, 1, 2, 3, 4].filter((i) => ((ended >> i) & 1) === 0);
    assert.deepEqual(left, expected);
  }
});

test("closing returns the pending calls and stops the timer", () => {
  const clock = new FakeClock();
  const pending = new PendingCalls<FakeCall>(900, clock);
  const calls = [new FakeCall(), new FakeCall(), new FakeCall()];
  for (const call of calls) {
    pending.add(call);
    clock.pass(300);
  }
  assert.deepEqual(new Set(pending.close()), new Set(calls));
  assert.equal(pending.size, 0);
  assert.equal(clock.running, 0);
});
