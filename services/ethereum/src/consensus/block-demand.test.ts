import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate as otherEvents } from "node:timers/promises";

import { createFeeMarket1559Tx } from "@ethereumjs/tx";

import { addresses, extend, keys, settings } from "../execution-client.fixture.ts";
import { ExecutionClient } from "../execution-client.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { BlockDemand } from "./block-demand.ts";
import { overdueS, paceOf } from "./pace.ts";

async function start(t: TestContext, confirmations: number) {
  const client = await ExecutionClient.open(new MemoryStore(), settings);
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let wanted = 0;
  const want = (height: number): void => void (wanted = height);
  const demand = new BlockDemand(client, {
    confirmations: () => confirmations,
    want,
    wallMs: () => 0,
    onError: assert.ifError,
  });
  t.after(() => demand.close());
  const send = (nonce: number, maxFeePerGas = 10n ** 11n) => {
    const fields = { nonce, to: addresses[1]!, gasLimit: 21_000, maxFeePerGas };
    return client.pool.add(createFeeMarket1559Tx(fields, { common: client.rules }).sign(keys[0]!));
  };
  /** Makes blocks for as long as they are wanted, and returns their number. */
  const mineAll = async (): Promise<number> => {
    for (let blocks = 0; ; blocks++) {
      t.mock.timers.tick(1000);
      await otherEvents();
      if (wanted <= client.chain.head.block.header.number) return blocks;
      const block = await extend(client, client.chain.head, ...client.candidates());
      await client.chain.adopt(block.hash);
    }
  };
  return { client, demand, send, mineAll };
}

test("blocks are wanted for a transaction and its confirmations, and then no longer", async (t) => {
  const { demand, send, mineAll } = await start(t, 3);
  demand.checkSoon();
  assert.equal(await mineAll(), 3);
  await send(0);
  assert.equal(await mineAll(), 4);
  await send(2);
  assert.equal(await mineAll(), 0, "a transaction behind a nonce gap needs none");
});

test("blocks are wanted until the base fee is low enough for a waiting transaction", async (t) => {
  const { client, send, mineAll } = await start(t, 0);
  await send(0, client.baseFee / 2n);
  assert.equal(await mineAll(), 7);
  assert.equal(client.pool.size, 0);
});

test("one block is wanted when a peer is lost, to learn whether a quorum is left", async (t) => {
  const { demand, mineAll } = await start(t, 0);
  const blocks = [];
  for (const isConnected of [false, true, true, false, false]) {
    demand.onPeers(new Map([["n2", isConnected]]));
    blocks.push(await mineAll());
  }
  assert.deepEqual(blocks, [0, 0, 0, 1, 0]);
});

test("by default, every chain without miners slows down once its transactions are final", () => {
  const kinds = ["bft", "proof-of-stake", "proof-of-authority", "proof-of-work"] as const;
  assert.deepEqual(
    kinds.map((kind) => paceOf(kind).emptyPeriodS),
    [300, 300, 300, 3],
  );
  assert.equal(paceOf("proof-of-authority").confirmations, 64);
  const timing = { blockPeriodSeconds: 2, emptyBlockPeriodSeconds: 30 };
  assert.deepEqual(paceOf("bft", timing), { periodS: 2, emptyPeriodS: 30, confirmations: 0, proposeMs: 3000 });
});

test("an idle chain is late only after its long period, or once a transaction waits", () => {
  const late = (ageS: number, waitedS: number) => overdueS("bft", paceOf("bft"), ageS, waitedS);
  assert.deepEqual([late(200, 0), late(200, 70), late(369, 0)], [0, 70, 70]);
});
