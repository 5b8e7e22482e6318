import assert from "node:assert/strict";
import { test } from "node:test";

import { alice, bob, call, startNode } from "../clients/node.fixture.ts";
import { TOKEN } from "../clients/token.fixture.ts";
import { viemClient } from "../clients/viem.fixture.ts";
import { DEVELOPMENT_KEYS } from "./accounts.ts";

test("another node continues a saved chain, with its blocks, logs, earlier states and time", async (t) => {
  const saved = viemClient((await startNode(t)).url);
  const hash = await saved.deployContract({ ...TOKEN, args: [9n] });
  const address = (await saved.getTransactionReceipt({ hash })).contractAddress!;
  const token = { address, abi: TOKEN.abi };
  await saved.increaseTime({ seconds: 86_400 });
  await saved.writeContract({ ...token, functionName: "transfer", args: [bob.address, 4n] });
  await saved.setBalance({ address: bob.address, value: 5n });
  await saved.increaseTime({ seconds: 3600 });
  const [first, head] = [await saved.getBlock({ blockTag: "earliest" }), await saved.getBlock()];
  const state = await saved.dumpState();

  // Fund different accounts, so that this node has a different genesis block from the saved one.
  const { url } = await startNode(t, { keys: DEVELOPMENT_KEYS.slice(0, 1) });
  const client = viemClient(url);
  await client.mine({ blocks: 4 });
  const [own, id] = [await client.getBlock(), await client.snapshot()];
  await client.loadState({ state });
  assert.deepEqual(await client.getBlock(), head);
  assert.deepEqual(await client.getBlock({ blockTag: "earliest" }), first);
  assert.deepEqual(await client.getLogs({ fromBlock: 0n }), await saved.getLogs({ fromBlock: 0n }));
  assert.equal(await client.getBalance({ address: bob.address }), 5n);
  const balance = { ...token, functionName: "balanceOf", args: [alice.address] } as const;
  assert.equal(await client.readContract({ ...balance, blockNumber: 1n }), 9n);
  await client.writeContract({ ...token, functionName: "transfer", args: [bob.address, 1n] });
  assert.equal(await client.readContract(balance), 4n);
  assert.ok((await client.getBlock()).timestamp >= head.timestamp + 3600n);
  // This bytecode returns BLOCKHASH(2).
  assert.equal((await call(url, "eth_call", { data: "0x6002405f5260205ff3" })).result, head.hash);
  await client.revert({ id });
  assert.deepEqual(await client.getBlock(), own);
});

test("a state that is damaged, of anvil or of another chain is refused", async (t) => {
  const { url } = await startNode(t, { chainId: 5 });
  const state = await viemClient((await startNode(t)).url).dumpState();
  const refusal = async (given: string) => (await call(url, "anvil_loadState", given)).error!.message;
  assert.match(await refusal(state), /belongs to chain 31337 .* this is chain 5/);
  assert.match(await refusal(state.slice(0, -2)), /damaged/);
  // This request is larger than a chain with validators would accept, but a development node must still read it.
  assert.match(await refusal(`0x1f8b${"00".repeat(3 << 20)}`), /states of anvil/);
});
