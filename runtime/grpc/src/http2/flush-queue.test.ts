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
