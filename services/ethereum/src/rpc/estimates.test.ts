import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { BlockExecution } from "../execution/block-execution.ts";
import { Stopwatch } from "../execution/stopwatch.ts";
import { WorldState } from "../execution/world-state.ts";
import { alice, bob, call, startNode } from "../clients/node.fixture.ts";

const CONTRACT = `0x${"11".repeat(20)}`;
const message = { from: alice.address, to: CONTRACT };
/** Bytecode for `perBlock[block.number]++`. */
const PER_BLOCK = "0x43546001014355";
/** Bytecode that uses the parent block's hash as a storage slot, and stores 1 there unless the hash is 0. */
const PER_PARENT = "0x60014303408015159055";

async function start(t: TestContext, code: string) {
  const { url } = await startNode(t);
  const ask = async (method: string, ...params: readonly unknown[]) => {
    const { result, error } = await call(url, method, ...params);
    assert.equal(error, undefined);
    return result;
  };
  await ask("hardhat_setCode", CONTRACT, code);
  const statusOf = async (hash: unknown) => {
    return ((await ask("eth_getTransactionReceipt", hash)) as { readonly status: string }).status;
  };
  return { url, ask, statusOf };
}

test("an estimate is enough in the next block", async (t) => {
  const { ask, statusOf } = await start(t, PER_BLOCK);
  for (const code of [PER_BLOCK, "0x42546001014255", PER_PARENT]) {
    await ask("hardhat_setCode", CONTRACT, code);
    await ask("eth_sendTransaction", { ...message, gas: "0x20000" });
    for (const tag of [[], ["latest"], ["pending"]]) {
      const gas = await ask("eth_estimateGas", message, ...tag);
      assert.equal(await statusOf(await ask("eth_sendTransaction", { ...message, gas })), "0x1");
    }
    assert.equal(await statusOf(await ask("eth_sendTransaction", message)), "0x1");
  }
});

test("an estimate is enough whether or not the sender's waiting transactions are in the same block", async (t) => {
  const { ask, statusOf } = await start(t, PER_BLOCK);
  await ask("evm_setAutomine", false);
  for (const tag of [[], ["pending"]]) {
    await ask("eth_sendTransaction", message);
    const gas = await ask("eth_estimateGas", message, ...tag);
    await ask("evm_mine");
    const hash = await ask("eth_sendTransaction", { ...message, gas });
    await ask("evm_mine");
    assert.equal(await statusOf(hash), "0x1");
  }
});

test("an estimate follows the sender's waiting transactions, which are executed once", async (t) => {
  // This contract stores its argument, and reverts unless that is the stored value plus one.
  const { url, ask, statusOf } = await start(t, "0x5f546001015f358114600f575f5ffd5b5f55");
  const step = (count: number) => {
    return { ...message, data: `0x${count.toString(16).padStart(64, "0")}` };
  };
  await ask("evm_setAutomine", false);
  const executed = t.mock.method(BlockExecution.prototype, "include");
  const hashes = [];
  for (let count = 1; count <= 10; count++) hashes.push(await ask("eth_sendTransaction", step(count)));
  assert.equal(executed.mock.callCount(), 9);
  await ask("eth_estimateGas", { ...step(3), nonce: "0x2" });
  const { error } = await call(url, "eth_estimateGas", { ...step(11), from: bob.address });
  assert.equal(error?.code, 3);
  await ask("evm_mine");
  for (const hash of hashes) assert.equal(await statusOf(hash), "0x1");
});

test("each execution of an estimate has the whole time limit of a call", async (t) => {
  // The contract reads a slot, which seems to take 4 s, and then calls another account.
  const { ask } = await start(t, "0x5f545f5f5f5f335afa");
  const now = performance.now.bind(performance);
  let addedMs = 0;
  t.mock.method(performance, "now", () => now() + addedMs);
  t.mock.method(Stopwatch, "cpuMs", () => addedMs);
  t.mock.method(WorldState.prototype, "getStorage", async () => ((addedMs += 4000), new Uint8Array()));
  await ask("eth_estimateGas", message);
  assert.equal(addedMs, 8000);
});
