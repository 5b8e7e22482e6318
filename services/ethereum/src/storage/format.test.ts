import assert from "node:assert/strict";
import { test } from "node:test";

import { settings } from "../execution-client.fixture.ts";
import { ExecutionClient } from "../execution-client.ts";
import { checkVersion } from "./format.ts";
import { MemoryStore } from "./memory-store.ts";

test("a new store gets this release's version, and a store of an earlier or a later one is refused", async () => {
  const store = new MemoryStore();
  await checkVersion(store);
  await ExecutionClient.open(store, settings);
  await checkVersion(store);
  await store.write([["mversion", undefined]]);
  await assert.rejects(checkVersion(store), /has version 1, .* start with an empty data directory/);
  await store.write([["mversion", Buffer.from("3")]]);
  await assert.rejects(checkVersion(store), /has version 3, .* use a later release/);
});
