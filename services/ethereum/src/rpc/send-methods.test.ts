import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";
import { keccak256 } from "viem";

import { alice, bob, call, startNode } from "../clients/node.fixture.ts";

test("a client learns why its transaction was dropped", async (t) => {
  const { node, url } = await startNode(t);
  const signed = (gasPrice: bigint) => {
    return alice.signTransaction({ to: bob.address, gas: 21_000n, chainId: 31_337, gasPrice });
  };
  const [cheap, better] = [await signed(2_000_000_000n), await signed(3_000_000_000n)];
  await call(url, "evm_setAutomine", false);
  const waiting = call(url, "eth_sendRawTransactionSync", cheap);
  await until("the pool has it", () => Promise.resolve(node.client.pool.size === 1));
  await call(url, "eth_sendRawTransaction", better);
  await call(url, "evm_mine");
  const replacedBy = keccak256(better);
  const message = `transaction ${replacedBy} uses its nonce`;
  assert.equal((await waiting).error?.message, `transaction ${keccak256(cheap)} was dropped: ${message}`);
  const { result } = await call(url, "txpool_dropReason", keccak256(cheap));
  assert.deepEqual(result, { reason: "replaced", message, replacedBy });
  assert.equal((await call(url, "txpool_dropReason", replacedBy)).result, null);
});
