import assert from "node:assert/strict";
import { test } from "node:test";

import { QuorateError } from "@quorate/calls";
import { consoleLog } from "@quorate/net/log";

import { Place } from "./queue.ts";
import { Quorate } from "./quorate.ts";
import type { Backend } from "./backend.ts";

/** A place that holds its lock at once. */
function heldPlace(token = 1) {
  const state = { isCertain: true, isReleased: false };
  const place = new Place({ id: "", token, lease: state, release: async () => (state.isReleased = true) });
  place.grant();
  return { place, state };
}

function clientWith(enqueue: Backend["enqueue"]): Quorate {
  // The constructor is internal, so its declaration is not visible to tests.
  return Reflect.construct(Quorate, [{ enqueue, close: async () => {} }, 1000, consoleLog]) as Quorate;
}

test("the work of a lock does not begin if the lease may have ended while the process was paused", async () => {
  const { place, state } = heldPlace();
  state.isCertain = false;
  const locked = clientWith(async () => place).lock("jobs", () => assert.fail("another client may hold the lock"));
  await assert.rejects(locked, { code: "lost", outcome: "never" });
  assert.ok(state.isReleased);
});

test("after a lock was lost, no write is sent, and the outcome of the work that has run is unknown", async () => {
  const { place, state } = heldPlace();
  const locked = clientWith(async () => place).lock("jobs", async ({ put }) => {
    state.isCertain = false;
    await assert.rejects(put("a", "1"), { code: "lost", outcome: "never" });
  });
  await assert.rejects(locked, { code: "lost", outcome: "unknown" });
});

test("a lock's signal aborts before its entry is removed", async () => {
  const { place, state } = heldPlace();
  const wasReleased: boolean[] = [];
  await clientWith(async () => place).lock("jobs", ({ signal }) => {
    signal.addEventListener("abort", () => wasReleased.push(state.isReleased));
  });
  assert.deepEqual([wasReleased, state.isReleased], [[false], true]);
});

test("a signal ends the call also while the cluster does not answer, and a late place is released", async () => {
  const { place, state } = heldPlace();
  let answer = (_place: Place): void => {};
  const q = clientWith(() => new Promise((resolve) => (answer = resolve)));
  const locked = q.lock("jobs", () => assert.fail("the call has ended"), { signal: AbortSignal.timeout(10) });
  await assert.rejects(locked, { code: "cancelled" });
  answer(place);
  await new Promise(setImmediate);
  assert.ok(state.isReleased);
});

test("calls with equal options join together, and get their tokens in order although one request fails", async () => {
  const answers = [1, 9, undefined, 5, 10];
  let [running, maxRunning] = [0, 0];
  const q = clientWith(async () => {
    const token = answers.shift();
    maxRunning = Math.max(maxRunning, ++running);
    await new Promise(setImmediate);
    running--;
    if (token === undefined) throw new QuorateError("unavailable", "no answer", "unknown");
    return heldPlace(token).place;
  });
  const tokens = await Promise.all([1, 2, 3, 4].map(() => q.semaphore("pool", 4, ({ token }) => token)));
  assert.deepEqual([tokens, maxRunning], [[1, 5, 9, 10], 3]);
});

test("during an outage, calls with different options do not wait for each other's timeouts", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const enqueue = t.mock.fn(async (): Promise<Place> => {
    await new Promise(setImmediate);
    now += 1000;
    throw new QuorateError("unavailable", "no answer", "unknown");
  });
  const q = clientWith(enqueue);
  const calls = ["a", "b", "c"].map((value) => q.lock("jobs", () => {}, { value }));
  await Promise.all(calls.map((call) => assert.rejects(call, { code: "unavailable", outcome: "never" })));
  assert.equal(enqueue.mock.callCount(), 1);
});

test("a lock counts as lost once close has stopped waiting for its work", async () => {
  const q = clientWith(async () => heldPlace().place);
  await assert.rejects(
    q.lock("jobs", () => q.close({ timeoutMs: 0 })),
    { code: "lost", outcome: "unknown" },
  );
});

test("the work of several locks does not begin if only one of them may have ended", async () => {
  const places = [heldPlace(1), heldPlace(2)];
  const [{ state } = assert.fail()] = places;
  const q = clientWith(async () => {
    state.isCertain = places.length === 2;
    return places.shift()!.place;
  });
  const locked = q.lock(["a", "b"], () => assert.fail("another client may hold the first lock"));
  await assert.rejects(locked, { code: "lost", outcome: "never" });
});
