/** Checks that each parameter of a chain has its effect on a running node. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { createWalletClient, type Hex, http, pad, publicActions, toHex } from "viem";
import { privateKeyToAccount } from "viem/accounts";

import { alice, bob, call, startNode } from "../clients/node.fixture.ts";
import { OwnTransactions } from "../consensus/own-transactions.ts";
import { decodeTransaction } from "../execution/transactions.ts";

function clientOf(url: string, account = alice) {
  return createWalletClient({ account, transport: http(url, { retryCount: 0 }) }).extend(publicActions);
}

/** Returns creation code that deploys `size` zero bytes. */
function contractOf(size: number): Hex {
  return `0x62${toHex(size, { size: 3 }).slice(2)}5ff3`;
}

test("with free gas, an account without ether sends transactions, also after a full block", async (t) => {
  const { url } = await startNode(t, { freeGas: true, genesis: { gasLimit: 21_000n } });
  const client = clientOf(url, privateKeyToAccount(pad("0x07")));
  for (const fees of [{}, { gasPrice: 0n }, {}]) {
    const hash = await client.sendTransaction({ chain: null, to: bob.address, ...fees });
    const { status, effectiveGasPrice } = await client.getTransactionReceipt({ hash });
    assert.deepEqual([status, effectiveGasPrice], ["success", 0n]);
  }
  assert.equal(await client.getGasPrice(), 0n);
});

test("without free gas, a network node refuses a gas price that no block can ever include", async (t) => {
  const { client } = (await startNode(t)).node;
  const raw = await alice.signTransaction({ to: bob.address, gas: 21_000n, gasPrice: 0n, chainId: 31_337 });
  const tx = decodeTransaction(Buffer.from(raw.slice(2), "hex"), client.rules);
  await assert.rejects(new OwnTransactions(client, () => {}).add(tx), /underpriced.*--free-gas/);
});

test("the limits for contract size and transaction gas can be raised", async (t) => {
  const usual = clientOf((await startNode(t)).url);
  await assert.rejects(usual.sendTransaction({ chain: null, data: contractOf(30_000) }), /code size/i);
  const limits = { codeSizeLimit: 100_000, transactionGasLimit: 25_000_000 };
  const client = clientOf((await startNode(t, limits)).url);
  // The padding takes the transaction beyond the usual limits for creation code and for the size of a transaction.
  const data: Hex = `${contractOf(100_000)}${"00".repeat(140_000)}`;
  const hash = await client.sendTransaction({ chain: null, data });
  const { contractAddress, gasUsed } = await client.getTransactionReceipt({ hash });
  assert.ok(gasUsed > 2n ** 24n);
  assert.equal((await client.getCode({ address: contractAddress! }))?.length, 2 + 200_000);
  await assert.rejects(client.sendTransaction({ chain: null, data: contractOf(100_001) }), /code size/i);
});

test("block 0 has the header fields and the accounts of the genesis file", async (t) => {
  const header = { difficulty: 1n, extraData: `0x${"ab".repeat(100)}`, nonce: "0x0000000000000042" } as const;
  const address = pad("0xaa", { size: 20 });
  const { url } = await startNode(t, { genesis: { header, accounts: new Map([[address, { balance: 5n }]]) } });
  const client = clientOf(url);
  await client.sendTransaction({ chain: null, to: address, value: 1n });
  const { difficulty, extraData, nonce } = await client.getBlock({ blockNumber: 0n });
  assert.deepEqual({ difficulty, extraData, nonce }, header);
  assert.equal(await client.getBalance({ address }), 6n);
  assert.equal((await call(url, "eth_call", { to: address }, "0x0")).result, "0x");
});

test("a development chain keeps the block period, and waits longer for an empty block", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { node, url } = await startNode(t, { timing: { blockPeriodSeconds: 2, emptyBlockPeriodSeconds: 6 } });
  const heightAfterPeriod = async () => {
    t.mock.timers.tick(2000);
    // A snapshot waits for the block that is being mined.
    await call(url, "evm_snapshot");
    return node.stats()["height"];
  };
  await call(url, "eth_sendTransaction", { from: alice.address, to: bob.address });
  const heights = [node.stats()["height"]];
  for (let i = 0; i < 7; i++) heights.push(await heightAfterPeriod());
  assert.deepEqual(heights, [0, 1, 1, 1, 2, 2, 2, 3]);
  t.mock.timers.reset();
});
