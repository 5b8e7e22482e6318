import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { Timers } from "./timers.ts";

/** Creates timers on a fake clock. `pass` advances the clock, and returns the timers that have fired meanwhile. */
function fakeTimers(t: TestContext): { timers: Timers<string>; pass: (ms: number) => readonly string[] } {
  let now = 0;
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.method(performance, "now", () => now);
  const fired: string[] = [];
  const pass = (ms: number): readonly string[] => {
    for (const end = now + ms; now < end; t.mock.timers.tick(1)) now++;
    return fired.splice(0);
  };
  return { timers: new Timers<string>((name) => fired.push(`${name} at ${now}`)), pass };
}

test("each timer fires once, in the order of the deadlines", (t) => {
  const { timers, pass } = fakeTimers(t);
  timers.set("c", 40);
  timers.set("a", 1);
  timers.set("b", 20);
  assert.deepEqual(pass(100), ["a at 1", "b at 20", "c at 40"]);
});

test("a new deadline replaces the old one, whether it is later or earlier", (t) => {
  const { timers, pass } = fakeTimers(t);
  timers.set("late", 1);
  timers.set("late", 50);
  timers.set("soon", 50);
  timers.set("soon", 1);
  assert.deepEqual(pass(100), ["soon at 1", "late at 50"]);
});

test("a cancelled timer does not fire, and can be set again", (t) => {
  const { timers, pass } = fakeTimers(t);
  timers.set("never", 1);
  timers.cancel("never");
  timers.set("again", 1);
  timers.cancel("again");
  timers.set("again", 5);
  assert.deepEqual(pass(100), ["again at 5"]);
});

test("a timer that is postponed repeatedly fires at its last deadline", (t) => {
  const { timers, pass } = fakeTimers(t);
  for (let moves = 0; moves < 20; moves++) {
    timers.set("election", 50);
    assert.deepEqual(pass(5), []);
  }
  assert.deepEqual(pass(100), ["election at 145"]);
});
