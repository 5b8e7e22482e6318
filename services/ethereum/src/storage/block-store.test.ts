import assert from "node:assert/strict";
import { test } from "node:test";

import { createTx } from "@ethereumjs/tx";

import { addresses, extend, keys, open, rules } from "../execution-client.fixture.ts";
import type { Hex } from "../execution/transactions.ts";
import { BlockStore } from "./block-store.ts";
import { MemoryStore } from "./memory-store.ts";

test("the block cache is limited by size, so it keeps only a few large blocks", async () => {
  const client = await open();
  const fees = { maxFeePerGas: 3_000_000_000n, maxPriorityFeePerGas: 1n };
  const data = new Uint8Array(100_000);
  const fields = { type: 2, nonce: 0, to: addresses[1]!, gasLimit: 5_000_000n, data, ...fees };
  const tx = createTx(fields, { common: rules }).sign(keys[0]!);
  const block = await extend(client, client.chain.genesis, tx);
  const blocks = new BlockStore(new MemoryStore(), rules);
  const hashOf = (number: number): Hex => `0x${number}`;
  for (let i = 0; i < 200; i++) blocks.adding({ ...block, hash: hashOf(i) });
  assert.equal((await blocks.get(hashOf(199)))?.block, block.block);
  assert.equal(await blocks.get(hashOf(0)), undefined);
});
