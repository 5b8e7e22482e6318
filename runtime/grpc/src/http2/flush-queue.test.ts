import assert from "node:assert/strict";
import { test } from "node:test";

import { FlushQueue } from "./flush-queue.ts";

test("a small message for each of many connections takes about its own size", () => {
  const queue = new FlushQueue({ atEnd: () => {} });
  let bytes = 0;
  for (let connection = 0; connection < 10_000; connection++) {
    bytes += queue.take(1000).length;
    queue.add({ flush: () => {} });
  }
  assert.ok(bytes < 15_000_000, `${bytes} bytes`);
});

test("a long response reuses its large buffers, and never gets one that is too small", () => {
  const queue = new FlushQueue({ atEnd: () => {} });
  const buffer = queue.take(500_000);
  queue.give(buffer);
  assert.equal(queue.take(100_000), buffer);
  assert.notEqual(queue.take(100_000), buffer);
  queue.give(buffer);
  assert.ok(queue.take(600_000).length >= 600_000);
});
