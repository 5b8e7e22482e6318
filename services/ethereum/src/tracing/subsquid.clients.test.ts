/** Runs the Subsquid indexer from block 0, with call traces and state differences. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";

import { atEnd } from "@quorate/testkit/cleanup";
import { EthereumPeer } from "@quorate/testkit/peers/ethereum";
import { peerFile } from "@quorate/testkit/peers/installed";

import { startNode } from "../clients/node.fixture.ts";
import { ACCOUNTS, runScenario } from "./scenario.fixture.ts";

/** An indexer of blocks 0 to 2, which prints what it receives instead of storing it. It has the guide's settings. */
const INDEXER = `
const { EvmBatchProcessor } = require("@subsquid/evm-processor");
const database = {
  connect: async () => ({ height: -1, hash: "0x" }),
  transact: (_range, work) => work(),
};
new EvmBatchProcessor()
  .setRpcEndpoint(process.argv[1])
  .setRpcDataIngestionSettings({ useDebugApiForStateDiffs: true })
  .setFinalityConfirmation(0)
  .setBlockRange({ from: 0, to: 2 })
  .includeAllBlocks()
  .setFields({ trace: { callFrom: true, callTo: true, callValue: true, suicideRefundAddress: true, createResultAddress: true } })
  .addTrace({})
  .addStateDiff({})
  .run(database, async ({ blocks }) => {
    for (const { header, traces, stateDiffs } of blocks) {
      console.log(JSON.stringify({
        height: header.height,
        traces: traces.map(({ type, traceAddress, action, result, error }) => ({ type, traceAddress, action, result, error })),
        diffs: stateDiffs.map(({ address, key, kind, prev, next }) => [address, key, kind, prev, next].join(" ")).sort(),
      }, (_key, value) => (typeof value === "bigint" ? String(value) : value)));
    }
  });
`;

interface Indexed {
  readonly height: number;
  readonly traces: readonly unknown[];
  readonly diffs: readonly string[];
}

async function index(url: string): Promise<readonly Indexed[]> {
  await runScenario(url);
  const options = { cwd: peerFile("subsquid", "."), timeout: 120_000 };
  const { stdout } = await promisify(execFile)(process.execPath, ["-e", INDEXER, url], options);
  return stdout
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Indexed);
}

test("Subsquid indexes from block 0, and gets the traces and state differences that anvil gives it", async (t) => {
  const anvil = await EthereumPeer.anvil(["--silent"]);
  atEnd(t, () => anvil.stop());
  const ours = await index((await startNode(t)).url);
  assert.deepEqual(
    ours.map(({ height }) => height),
    [0, 1, 2],
  );
  assert.ok(ours[2]!.traces.length > 5);
  assert.ok(ours[2]!.diffs.some((diff) => diff.startsWith(`${ACCOUNTS.main} 0x`)));
  assert.deepEqual(ours, await index(anvil.url));
});
