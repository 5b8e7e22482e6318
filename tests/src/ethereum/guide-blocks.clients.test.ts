/** Runs the blocks of docs/guides/ethereum.md with viem and Subsquid, on a chain that already has a transaction. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test, type TestContext } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import type { Cluster } from "quorate/testing";
import {
  type Account,
  type Chain,
  createTestClient,
  http,
  type Log,
  parseAbi,
  type PublicActions,
  toEventSelector,
  toHex,
  type Transport,
  type WalletClient,
} from "viem";

import { blockWith, exampleOf } from "../package/documented-code.ts";
import { COMMAND_MS, ROOT } from "../package/installed-package.ts";
import { runBlock } from "../package/run-block.ts";
import { compile } from "./solc.ts";

const GUIDE = "docs/guides/ethereum.md";
const GUIDE_URL = "http://127.0.0.1:7507";

/** Starts the guide's development chain, and sends the guide's first transaction, which makes block 1. */
async function start(t: TestContext) {
  const { cluster, url } = await runBlock<{ cluster: Cluster; url: string }>(blockWith("nodes: 1", GUIDE));
  atEnd(t, () => cluster.close());
  const code = blockWith("createWalletClient", GUIDE).replace(GUIDE_URL, url);
  const { client } = await runBlock<{ client: WalletClient<Transport, Chain, Account> & PublicActions }>(code);
  return { url, client };
}

test("viem finds Multicall3 at the guide's address", async (t) => {
  const { client } = await start(t);
  const abi = parseAbi(["function getChainId() view returns (uint256)"]);
  const contracts = [{ address: "0xcA11bde05977b3631167028862bE2a173976CA11", abi, functionName: "getChainId" }];
  const { results } = await runBlock<{ results: unknown }>(`const results = ${exampleOf("Multicall", GUIDE)}`, {
    client,
    contracts,
  });
  assert.deepEqual(results, [{ status: "success", result: 31_337n }]);
});

test("viem's test client returns to its snapshot", async (t) => {
  const { url, client } = await start(t);
  const { hash } = await client.getBlock();
  await runBlock(blockWith("testClient", GUIDE), {
    testClient: createTestClient({ mode: "hardhat", transport: http(url) }),
  });
  assert.equal((await client.getBlock()).hash, hash);
});

test("the indexer catches up with 60,000 events, and continues after its last block", async (t) => {
  const { url, client } = await start(t);
  // This contract emits as many empty logs as the number in its call data says.
  const emitter = "5f355b5f5fa0600190038060025700";
  const deployed = await client.sendTransactionSync({ data: `0x6e${emitter}5f52600f6011f3` });
  const address = deployed.contractAddress!;
  const emit = (count: number) =>
    client.sendTransaction({ to: address, data: toHex(count, { size: 32 }), gas: 16_000_000n });
  const testClient = createTestClient({ mode: "anvil", transport: http(url) });
  // One block alone is too large for viem's default limit, and all together are too many for the node.
  for (const count of [30_000, ...Array.from({ length: 30 }, () => 1000)]) await emit(count);
  await testClient.mine({ blocks: 2000 });
  const saved: string[] = [];
  let lastBlock = 0n;
  const catchUp = () =>
    runBlock(exampleOf("Watch for events", GUIDE).replace(GUIDE_URL, url), {
      address,
      loadLastBlock: async () => lastBlock,
      save: async (logs: readonly Log[], block: bigint) => {
        saved.push(...logs.map(({ blockNumber, logIndex }) => `${blockNumber} ${logIndex}`));
        lastBlock = block;
      },
    });
  for (const [added, total] of [
    [0, 60_000],
    [0, 60_000],
    [1, 60_001],
  ] as const) {
    if (added > 0) await emit(added);
    await catchUp();
    assert.deepEqual([saved.length, new Set(saved).size], [total, total]);
    assert.equal(lastBlock, (await client.getBlock()).number);
  }
});

test("the search for an item's history finds that item's events", async (t) => {
  const { client } = await start(t);
  // This contract's constructor logs that the items 41 and 42 were handed on.
  const signature = toEventSelector("HandedOn(uint256,address,address)").slice(2);
  const events = ["29", "2a"].map((item) => `333360${item}7f${signature}5f5fa4`);
  const { contractAddress: address } = await client.sendTransactionSync({ data: `0x${events.join("")}` });
  const code = exampleOf("Read one item's history", GUIDE);
  const { history } = await runBlock<{ history: { args: { item: bigint } }[] }>(code, { reader: client, address });
  assert.deepEqual(
    history.map(({ args }) => args.item),
    [42n],
  );
});

test("the supply-chain example deploys the contract that it shows", () => {
  const example = readFileSync(`${ROOT}/examples/supply-chain.ts`, "utf8");
  const { evm } = compile(/^contract .*?^}/ms.exec(example)![0]);
  assert.ok(example.includes(`"0x${evm.bytecode.object}"`));
});

test("Subsquid receives the transaction's call and its changes of state", async (t) => {
  const { url } = await start(t);
  // The guide's block only reads the chain. Where the results go is up to the reader, and here they are printed.
  const code = `const { EvmBatchProcessor } = require("@subsquid/evm-processor");
    ${exampleOf("Run an indexer", GUIDE).replace(GUIDE_URL, url)}
    const target = { connect: async () => ({ height: -1, hash: "0x" }), transact: (_range, work) => work() };
    processor.run(target, async ({ blocks }) => {
      for (const { header, traces, stateDiffs } of blocks) console.log(header.height, traces.length, stateDiffs.length);
    });`;
  const indexer = new Program(process.execPath, ["--eval", code], {}, { cwd: peerFile("subsquid", ".") });
  atEnd(t, () => indexer.killed());
  await indexer.prints(/^1 1 [1-9]/m, COMMAND_MS);
});
