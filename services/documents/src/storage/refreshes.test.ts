/** The refreshes of many open documents, in simulated time. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { systemClock } from "@quorate/service";

import { HookCalls } from "../hooks/hook-calls.ts";
import { DocumentStore } from "../state/document-store.ts";
import { Loading } from "./loading.ts";

const REFRESH_MS = 2000;

/** Opens documents with the names "0", "1" and so on. The hook answers after `delayOf(number)` ms, which may be never. */
function open(t: TestContext, count: number, delayOf: (document: number) => number) {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval", "Date"] });
  const clock = { ...systemClock, now: () => Date.now() };
  const shared = { clock, hookMs: 10_000, onHookFailure() {}, onError: assert.ifError };
  const seen = { running: 0, most: 0, askedMs: Array.from({ length: count }, (): number[] => []) };
  let isOpening = true;
  const loading = new Loading(
    {
      ...shared,
      documents: new DocumentStore(),
      refreshMs: REFRESH_MS,
      isOpen: () => true,
      load({ document }, reply) {
        if (isOpening) return reply(undefined);
        seen.most = Math.max(seen.most, ++seen.running);
        seen.askedMs[Number(document)]!.push(clock.now());
        const ms = delayOf(Number(document));
        if (ms < Infinity) clock.after(ms, () => (seen.running--, reply(undefined)));
      },
    },
    new HookCalls(shared),
    // The casts are safe, because a document without a row needs nothing but to catch up with the log.
    { catchUp: (reply: (isCurrent: boolean) => void) => reply(true) } as never,
    undefined as never,
  );
  for (let at = 0; at < count; at++) loading.prepare(`${at}`, undefined, () => {});
  isOpening = false;
  const pass = (ms: number): void => {
    for (let left = ms; left > 0; left -= 20) t.mock.timers.tick(20);
  };
  return { seen, pass };
}

test("all open documents are refreshed in each interval, but only a few at once", (t) => {
  const { seen, pass } = open(t, 2000, () => 20);
  pass(3 * REFRESH_MS - 20);
  assert.equal(seen.most, 64);
  assert.ok(seen.askedMs.every(({ length }) => length === 2));
});

for (const hangMs of [5000, Infinity]) {
  test(`hundreds of documents whose loads take ${hangMs} ms delay a healthy one only at first`, (t) => {
    const { seen, pass } = open(t, 301, (document) => (document < 300 ? hangMs : 20));
    pass(30 * REFRESH_MS);
    const [first, ...later] = seen.askedMs[300]!;
    assert.ok(first! <= 2 * REFRESH_MS);
    assert.deepEqual(
      later.slice(-28),
      Array.from({ length: 28 }, (_, at) => (at + 3) * REFRESH_MS),
    );
    assert.ok(seen.askedMs.every(({ length }) => length > 1));
  });
}

test("calls that never end are repeated less often, and their document is refreshed soon after the database is back", (t) => {
  let isDown = true;
  const { seen, pass } = open(t, 1, () => (isDown ? Infinity : 20));
  pass(500_000);
  assert.equal(seen.running, 17);
  isDown = false;
  pass(30_000);
  assert.equal(seen.askedMs[0]!.at(-1), Date.now());
});

test("documents that were slow once are refreshed as often as before when their loads are quick again", (t) => {
  let delayMs = 600;
  const { seen, pass } = open(t, 640, () => delayMs);
  pass(5 * REFRESH_MS);
  delayMs = 100;
  pass(10 * REFRESH_MS);
  const sinceMs = Date.now() - REFRESH_MS;
  assert.ok(seen.askedMs.every((times) => times.at(-1)! >= sinceMs));
});
