import assert from "node:assert/strict";
import { test } from "node:test";

import { SlownessDetector } from "./health.ts";

class Clock {
  now = 0;

  watch(): SlownessDetector {
    return new SlownessDetector(250, () => this.now);
  }

  /**
   * Simulates `count` seconds, and calls `each` once per second. Returns the sequence of changes: true for "became
   * slow", false for "recovered".
   */
  seconds(watch: SlownessDetector, count: number, each: () => void): readonly boolean[] {
    const changes: boolean[] = [];
    for (let i = 0; i < count; i++) {
      this.now += 1000;
      each();
      const change = watch.evaluate();
      if (change !== undefined) changes.push(change);
    }
    return changes;
  }
}

test("a node is slow after three bad seconds in a row, and recovers after ten good ones", () => {
  const clock = new Clock();
  const watch = clock.watch();
  const bad = () => watch.observe(300);
  const good = () => watch.observe(10);
  assert.deepEqual(clock.seconds(watch, 2, bad), []);
  assert.deepEqual(clock.seconds(watch, 1, good), []);
  assert.deepEqual(clock.seconds(watch, 3, bad), [true]);
  assert.deepEqual(clock.seconds(watch, 9, good), []);
  assert.deepEqual(clock.seconds(watch, 1, good), [false]);
});

test("a disk that hangs counts as slow, although its write never reports a duration", () => {
  const clock = new Clock();
  const watch = clock.watch();
  watch.written(1);
  assert.deepEqual(
    clock.seconds(watch, 4, () => {}),
    [true],
  );
  watch.durable(1);
  assert.deepEqual(
    clock.seconds(watch, 11, () => {}),
    [false],
  );
});

test("a disk that completes its writes in time is healthy, however much is written", () => {
  const clock = new Clock();
  const watch = clock.watch();
  let logPosition = 0;
  const busy = () => {
    for (let i = 0; i < 10; i++) {
      watch.written(++logPosition);
      clock.now += 10;
      watch.durable(logPosition - 1);
    }
    watch.durable(logPosition);
  };
  assert.deepEqual(clock.seconds(watch, 20, busy), []);
});

test("a disk that completes no write for more than three seconds is stalled until it does", () => {
  const clock = new Clock();
  const watch = clock.watch();
  clock.now = 10_000;
  assert.equal(watch.stalledMs, 0);
  watch.written(1);
  clock.now += 3000;
  assert.equal(watch.stalledMs, 0);
  clock.now += 1000;
  assert.equal(watch.stalledMs, 4000);
  watch.written(2);
  watch.durable(1);
  assert.equal(watch.stalledMs, 0);
});
