/** Checks that each method of viem's test client either has its effect, or is refused with an error that names it. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";
import { testActions } from "viem";

import { alice, bob, call, startNode } from "./node.fixture.ts";
import { TOKEN } from "./token.fixture.ts";
import { viemClient, type ViemClient as Client } from "./viem.fixture.ts";

type Check = (client: Client, url: string, t: TestContext) => Promise<void>;

const stranger = `0x${"5a".repeat(20)}` as const;
const pay = (client: Client, account = alice) =>
  client.sendTransaction({ account, to: stranger, value: 1n, gas: 21_000n });
const timestamp = async (client: Client) => (await client.getBlock()).timestamp;
const waiting = async (client: Client) => (await client.getTxpoolStatus()).pending;

/**
 * Calls `change` and mines a block. Returns the difference in seconds between the new block's timestamp and its
 * parent's.
 */
async function step(client: Client, change: (last: bigint) => Promise<unknown>): Promise<bigint> {
  const last = await timestamp(client);
  await change(last);
  await client.mine({ blocks: 1 });
  return (await timestamp(client)) - last;
}

/** The checks, each keyed by the names of the methods that it covers. */
const CHECKS: Readonly<Record<string, Check>> = {
  "setBalance addBalance setNonce setCode setStorageAt": async (client) => {
    const address = stranger;
    const value = `0x${"01".repeat(32)}` as const;
    await client.setBalance({ address, value: 5n });
    await client.addBalance({ address, value: 2n });
    await client.setNonce({ address, nonce: 3 });
    await client.setCode({ address, bytecode: "0x00" });
    await client.setStorageAt({ address, index: 1, value });
    assert.equal(await client.getBalance({ address }), 7n);
    assert.equal(await client.getTransactionCount({ address }), 3);
    assert.equal(await client.getCode({ address }), "0x00");
    assert.equal(await client.getStorageAt({ address, slot: "0x1" }), value);
  },
  "dealErc20 setErc20Allowance": async (client) => {
    const hash = await client.deployContract({ ...TOKEN, args: [9n] });
    const token = (await client.getTransactionReceipt({ hash })).contractAddress!;
    const contract = { address: token, abi: TOKEN.abi };
    await client.dealErc20({ address: stranger, token, amount: 70n });
    await client.setErc20Allowance({ owner: stranger, spender: bob.address, token, amount: 8n });
    assert.equal(await client.readContract({ ...contract, functionName: "balanceOf", args: [stranger] }), 70n);
    assert.equal(
      await client.readContract({ ...contract, functionName: "allowance", args: [stranger, bob.address] }),
      8n,
    );
    await assert.rejects(client.dealErc20({ address: stranger, token: stranger, amount: 1n }), /no storage slot/);
  },
  "mine increaseTime setTime setNextBlockTimestamp setBlockTimestampInterval removeBlockTimestampInterval": async (
    client,
  ) => {
    // From here on, the chain's time is ahead of the real clock.
    await client.mine({ blocks: 100 });
    assert.equal(await step(client, () => client.increaseTime({ seconds: 60 })), 60n);
    assert.equal(await step(client, (last) => client.setTime({ timestamp: last + 500n })), 500n);
    assert.equal(await step(client, (last) => client.setNextBlockTimestamp({ timestamp: last + 9n })), 9n);
    assert.equal(await step(client, () => client.mine({ blocks: 3, interval: 20 })), 42n);
    assert.equal(await step(client, () => client.setBlockTimestampInterval({ interval: 12 })), 12n);
    assert.equal(await step(client, () => client.increaseTime({ seconds: 60 })), 72n);
    assert.equal(await step(client, () => client.removeBlockTimestampInterval()), 1n);
    await assert.rejects(client.setTime({ timestamp: 1n }), /lower than previous/);
  },
  "setIntervalMining getIntervalMining": async (client, _url, t) => {
    const timers = t.mock.method(globalThis, "setTimeout");
    await client.setIntervalMining({ interval: 77 });
    assert.ok(timers.mock.calls.some(({ arguments: [, ms] }) => ms === 77_000));
    assert.equal(await client.getIntervalMining(), 77);
    assert.equal(await client.getAutomine(), client.mode === "hardhat");
    await client.setIntervalMining({ interval: 0 });
    assert.equal(await client.getIntervalMining(), null);
    await client.request({ method: "evm_setIntervalMining", params: [[1, 5]] } as never);
    await until(async () => (await client.getBlockNumber()) >= 2n);
  },
  "setAutomine getAutomine getTxpoolStatus getTxpoolContent inspectTxpool dropTransaction removePoolTransactions dropAllTransactions":
    async (client) => {
      await client.setAutomine(false);
      assert.equal(await client.getAutomine(), false);
      for (const account of [alice, alice, bob]) await pay(client, account);
      await client.dropTransaction({ hash: await pay(client) });
      assert.equal(await waiting(client), 3);
      await client.removePoolTransactions({ address: alice.address });
      for (const { pending } of [await client.getTxpoolContent(), await client.inspectTxpool()]) {
        assert.deepEqual(Object.keys(pending), [bob.address.toLowerCase()]);
      }
      await client.dropAllTransactions();
      assert.equal(await waiting(client), 0);
    },
  "snapshot revert setCoinbase setBlockGasLimit setNextBlockBaseFeePerGas": async (client) => {
    await client.setAutomine(false);
    const hash = await pay(client);
    const choose = async (address: `0x${string}`, number: bigint) => {
      await client.setCoinbase({ address });
      await client.setBlockGasLimit({ gasLimit: number * 100_000n });
      await client.setNextBlockBaseFeePerGas({ baseFeePerGas: number });
    };
    await choose(stranger, 10n);
    const id = await client.snapshot();
    await choose(bob.address, 20n);
    await pay(client, bob);
    await client.mine({ blocks: 1 });
    await client.revert({ id });
    await client.mine({ blocks: 1 });
    const { transactions, miner, gasLimit, baseFeePerGas } = await client.getBlock();
    assert.deepEqual([transactions, miner, gasLimit, baseFeePerGas], [[hash], stranger, 1_000_000n, 10n]);
  },
  "impersonateAccount stopImpersonatingAccount setAutoImpersonate sendUnsignedTransaction": async (client) => {
    const send = () => client.sendTransaction({ account: stranger, to: bob.address });
    await client.setBalance({ address: stranger, value: 10n ** 18n });
    await client.sendUnsignedTransaction({ from: stranger, to: bob.address });
    await client.impersonateAccount({ address: stranger });
    await send();
    await client.stopImpersonatingAccount({ address: stranger });
    await assert.rejects(send(), /unknown account/);
    await client.setAutoImpersonate(true);
    await send();
    assert.equal(await client.getTransactionCount({ address: stranger }), 3);
  },
  "rollback dumpState loadState reset getMetadata": async (client, url) => {
    const status = async () => [await client.getBlockNumber(), await client.getBalance({ address: stranger })];
    for (let i = 0; i < 3; i++) await pay(client);
    const state = await client.dumpState();
    await client.rollback({ depth: 2 });
    assert.deepEqual([await status(), await waiting(client)], [[1n, 1n], 0]);
    await assert.rejects(client.rollback({ depth: 2 }), /invalid depth/);
    const { chainId, instanceId } = await client.getMetadata();
    assert.equal(chainId, 31_337);
    await client.reset();
    assert.deepEqual(await status(), [0n, 0n]);
    assert.notEqual((await client.getMetadata()).instanceId, instanceId);
    await client.loadState({ state });
    assert.deepEqual(await status(), [3n, 3n]);
    await assert.rejects(client.reset({ jsonRpcUrl: url }), /cannot fork/);
    const { result } = await call(url, "anvil_nodeInfo");
    assert.equal((result as { currentBlockNumber: string }).currentBlockNumber, "0x3");
  },
  "reorg setChainId setMinGasPrice setRpcUrl": async (client) => {
    await assert.rejects(client.reorg({ depth: 1 }), /_reorg does not exist.*anvil_rollback/);
    await assert.rejects(client.setChainId({ chainId: 1 }), /_setChainId does not exist.*--chain-id/);
    await assert.rejects(client.setMinGasPrice({ gasPrice: 1n }), /_setMinGasPrice does not exist.*BaseFee/);
    await assert.rejects(client.setRpcUrl("http://127.0.0.1:1"), /_setRpcUrl does not exist.*cannot fork/);
  },
};

for (const [methods, check] of Object.entries(CHECKS)) {
  test(`viem's ${methods.replaceAll(" ", ", ")}, in the modes anvil and hardhat`, async (t) => {
    const nowMs = Date.now();
    t.mock.method(Date, "now", () => nowMs);
    for (const mode of ["anvil", "hardhat"] as const) {
      const { url } = await startNode(t);
      await check(viemClient(url, alice, mode), url, t);
    }
  });
}

test("every method of viem's test client is checked", () => {
  const client = viemClient("http://127.0.0.1:1");
  // `setLoggingEnabled` has no check here, because the test of `console.log` covers it.
  const checked = [...Object.keys(CHECKS).join(" ").split(" "), "setLoggingEnabled"];
  assert.deepEqual(checked.toSorted(), Object.keys(testActions({ mode: "anvil" })(client)).toSorted());
});
