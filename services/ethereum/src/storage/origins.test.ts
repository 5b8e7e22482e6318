import assert from "node:assert/strict";
import { test } from "node:test";

import { MemoryStore } from "./memory-store.ts";
import { closeIfNew, defaultOrigins } from "./origins.ts";

test("only a store that had a chain before its first check answers every web page", async () => {
  const [earlier, created] = [new MemoryStore(), new MemoryStore()];
  await closeIfNew(created);
  for (const store of [earlier, created]) {
    await store.write([["mhead", Uint8Array.of(1)]]);
    await closeIfNew(store);
  }
  assert.deepEqual([await defaultOrigins(earlier), await defaultOrigins(created)], ["*", []]);
});
