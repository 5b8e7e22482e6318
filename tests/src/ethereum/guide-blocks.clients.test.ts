/** Runs the blocks of docs/guides/ethereum.md with viem and Subsquid, on a chain that already has a transaction. */

import assert from "node:assert/strict";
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
  parseAbi,
  type PublicActions,
  type Transport,
  type WalletClient,
} from "viem";

import { blockWith, exampleOf } from "../package/documented-code.ts";
import { COMMAND_MS } from "../package/installed-package.ts";
import { runBlock } from "../package/run-block.ts";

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

test("a reader gets the logs that it has missed, and none if it has seen the last block", async (t) => {
  const { client } = await start(t);
  // This contract's constructor logs one event, in block 2.
  const hash = await client.sendTransaction({ data: "0x5f5fa0" });
  const { contractAddress: address } = await client.waitForTransactionReceipt({ hash });
  for (const [lastSeen, count] of [
    [1n, 1],
    [2n, 0],
  ]) {
    const { logs } = await runBlock<{ logs: unknown[] }>(blockWith("getLogs", GUIDE), { client, address, lastSeen });
    assert.equal(logs.length, count);
  }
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
