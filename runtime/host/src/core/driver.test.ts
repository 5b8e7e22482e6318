/** When a driver reports that the disk has stalled. The conformance tests cover the kernel's rules. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { uint, type Vocabulary } from "@quorate/kernel";

import { Driver } from "./driver.ts";

interface Numbers extends Vocabulary {
  Message: number;
  Record: number;
}

test("the disk is stalled after three seconds without a completed write, not counting pauses of the process", (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  let logPosition = 0;
  const ignore = (): void => {};
  const driver = new Driver<Numbers>({
    self: "a",
    group: 1,
    process: { onStart: ignore, onMessage: (ctx, _from, records) => void (records > 0 && ctx.persist(0)) },
    messages: uint,
    records: uint,
    log: { append: () => ++logPosition, flush: ignore, checkpoint: ignore },
    transport: { send: ignore },
    turn: { whenDrained: ignore, atEnd: ignore },
    onOutput: ignore,
    onNote: ignore,
    onError: assert.ifError,
    onFatal: assert.ifError,
    stopped: undefined,
  });
  /** Lets time pass with a step after each interval, as heartbeats cause. */
  const isStalledAfter = (ms: number, intervalMs = 100): boolean => {
    for (const end = now + ms; now < end;) {
      now += intervalMs;
      driver.receive("b", 0);
    }
    return driver.isDiskStalled;
  };
  driver.start();
  assert.equal(isStalledAfter(10_000), false, "nothing waits for the disk");
  driver.receive("b", 1);
  driver.receive("b", 1);
  assert.deepEqual([isStalledAfter(3000), isStalledAfter(100)], [false, true]);
  driver.onDurable(1);
  assert.equal(isStalledAfter(10_000, 10_000), false, "the process was paused");
  assert.equal(isStalledAfter(3000), true);
});
