import assert from "node:assert/strict";
import { test } from "node:test";

import { extend, open } from "../execution-client.fixture.ts";
import { chainMethods } from "./chain-methods.ts";

test("eth_syncing reports the progress of a node until it has caught up", async () => {
  const client = await open();
  const { chain } = client;
  const node = { client, version: "", send: () => assert.fail(), peers: () => 1 };
  const syncing = chainMethods({ ...node, catchUp: () => ({ from: 0, to: 2 }) })["eth_syncing"]!;
  await chain.adopt((await extend(client, chain.head)).hash);
  assert.deepEqual(syncing([]), { startingBlock: "0x0", currentBlock: "0x1", highestBlock: "0x2" });
  await chain.adopt((await extend(client, chain.head)).hash);
  assert.equal(syncing([]), false);
});
