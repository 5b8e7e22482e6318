import assert from "node:assert/strict";
import { test } from "node:test";

import { batchBytes, type MessageBatch, MessageStore } from "./message-store.ts";

test("the store always keeps the latest batches of its size, and at most a third more", () => {
  const messages = [{ topic: "news", data: "x".repeat(1000) }];
  const batch = (first: number): MessageBatch => ({ publisher: "p", name: "p", first, writes: 0, messages });
  const store = new MessageStore(30 * batchBytes(batch(1)));
  for (let last = 1; last <= 200; last++) {
    store.add(batch(last), 0, 0);
    const kept = last - store.firstAfter("p", 0) + 1;
    assert.ok(kept >= Math.min(last, 30) && kept <= 40, `${kept} of ${last} batches`);
  }
});
