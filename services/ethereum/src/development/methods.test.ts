import assert from "node:assert/strict";
import { test } from "node:test";

import type { TypedTransaction } from "@ethereumjs/tx";

import { numberOf } from "../chain/executed-block.ts";
import { alice, bob, call, startNode } from "../clients/node.fixture.ts";
import { hashOf, type Hex } from "../execution/transactions.ts";
import { hex } from "../rpc/format.ts";
import { DEVELOPMENT_KEYS, keysByAddress } from "./accounts.ts";
import { ConsoleLog } from "./console-log.ts";
import { DevelopmentChain } from "./development-chain.ts";
import { developmentMethods } from "./methods.ts";
import { Wallet } from "./wallet.ts";

const PAYMENT = { from: alice.address, to: bob.address };

test("a changed balance is that of the pending, safe and finalized block", async (t) => {
  const { url } = await startNode(t);
  const balances = async () => {
    const tags = ["latest", "pending", "safe", "finalized"];
    const all = tags.map((tag) => call(url, "eth_getBalance", bob.address, tag));
    return (await Promise.all(all)).map(({ result }) => result);
  };
  for (const balance of ["0x1", "0x2"]) {
    await call(url, "anvil_setBalance", bob.address, balance);
    assert.deepEqual(
      await balances(),
      Array.from({ length: 4 }, () => balance),
    );
  }
});

test("a snapshot that was deleted cannot be restored, also after later ones", async (t) => {
  const { url } = await startNode(t);
  const snapshot = async () => (await call(url, "evm_snapshot")).result;
  const [first, second] = [await snapshot(), await snapshot()];
  assert.equal((await call(url, "evm_revert", first)).result, true);
  await snapshot();
  await snapshot();
  assert.equal((await call(url, "evm_revert", second)).result, false);
});

test("the node completes a transaction with the base fee that a test has chosen", async (t) => {
  const { url } = await startNode(t);
  const baseFee = 10n ** 12n;
  await call(url, "anvil_setNextBlockBaseFeePerGas", hex(baseFee));
  assert.ok(BigInt(String((await call(url, "eth_gasPrice")).result)) > baseFee);
  assert.equal((await call(url, "eth_sendTransaction", PAYMENT)).error, undefined);
});

test("the pool follows the gas limit that a test has chosen for the next block", async (t) => {
  const { url } = await startNode(t);
  const send = () => call(url, "eth_sendTransaction", { ...PAYMENT, gas: hex(200_000) });
  await call(url, "evm_setBlockGasLimit", hex(100_000));
  assert.equal((await send()).error?.message, "exceeds block gas limit");
  await call(url, "evm_mine");
  await call(url, "evm_setBlockGasLimit", hex(200_000));
  assert.equal((await send()).error, undefined);
});

test("waiting transactions follow the nonce that a test has set", async (t) => {
  const { url, node } = await startNode(t);
  const send = async (nonce: number) =>
    (await call(url, "eth_sendTransaction", { ...PAYMENT, nonce: hex(nonce) })).result;
  const [earlier, next] = [await send(1), await send(2)];
  await call(url, "anvil_setNonce", alice.address, "0x2");
  await call(url, "evm_mine");
  assert.deepEqual(node.client.chain.head.block.transactions.map(hashOf), [next]);
  assert.equal(node.client.pool.dropped(earlier as Hex)?.reason, "removed");
});

test("transactions that an account sends at the same time get different nonces", async (t) => {
  const { client } = (await startNode(t)).node;
  const chain = new DevelopmentChain(client, (error) => assert.ifError(error));
  const send = (tx: TypedTransaction) => chain.send(tx);
  const node = { client, send, version: "", peers: () => 0 };
  const methods = developmentMethods(
    node,
    chain,
    new Wallet(keysByAddress(DEVELOPMENT_KEYS)),
    new ConsoleLog(() => {}),
  );
  // Send all three in the same turn of the event loop, as happens when a WebSocket delivers them together.
  await Promise.all([1, 2, 3].map(() => methods["eth_sendTransaction"]!([PAYMENT])));
  assert.equal(numberOf(client.chain.head), 3);
});
