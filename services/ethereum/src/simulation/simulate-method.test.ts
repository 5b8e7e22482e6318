import assert from "node:assert/strict";
import { test } from "node:test";

import { createPublicClient, http } from "viem";

import { alice, bob, call, startNode } from "../clients/node.fixture.ts";

const POOR = "0x00000000000000000000000000000000000000cc";
const CONTRACT = "0x00000000000000000000000000000000000000dd";

interface Simulated {
  readonly number: string;
  readonly hash: string;
  readonly parentHash: string;
  readonly calls: readonly {
    readonly status: string;
    readonly returnData: string;
    readonly logs: readonly { readonly address: string; readonly data: string }[];
    readonly error?: { readonly code: number };
  }[];
}

test("simulated blocks follow each other, and leave nothing behind", async (t) => {
  const { url } = await startNode(t);
  const blockStateCalls = [
    {
      // The contract's code returns the previous block's hash.
      stateOverrides: { [POOR]: { balance: "0x5" }, [CONTRACT]: { code: "0x60014303405f5260205ff3" } },
      calls: [{ from: POOR, to: bob.address, value: "0x3" }],
    },
    {
      blockOverrides: { number: "0x3" },
      calls: [
        { to: CONTRACT },
        { from: POOR, to: CONTRACT, value: "0x2" },
        // This code fails, because it jumps to position 0, which is not a valid destination.
        { data: "0x5f56" },
      ],
    },
  ];
  const payload = { blockStateCalls, traceTransfers: true };
  const blocks = (await call(url, "eth_simulateV1", payload)).result as readonly Simulated[];
  const [first, gap, last] = blocks;
  assert.deepEqual(
    blocks.map(({ number }) => number),
    ["0x1", "0x2", "0x3"],
  );
  assert.deepEqual([gap?.parentHash, last?.parentHash], [first?.hash, gap?.hash]);
  assert.equal(last?.calls[0]?.returnData, gap?.hash);
  assert.deepEqual(
    [first, last].map((block) => block?.calls.flatMap(({ logs }) => logs.map(({ data }) => data))),
    [[`0x${"3".padStart(64, "0")}`], [`0x${"2".padStart(64, "0")}`]],
  );
  const failed = last?.calls[2];
  assert.deepEqual([failed?.status, failed?.error?.code], ["0x0", -32_015]);
  assert.equal((await call(url, "eth_blockNumber")).result, "0x0");
  assert.equal((await call(url, "eth_getBalance", POOR)).result, "0x0");
});

test("blocks that cannot follow each other are refused with the codes of the specification", async (t) => {
  const { url } = await startNode(t);
  const codeOf = async (validation: boolean, ...blockStateCalls: readonly object[]) => {
    return (await call(url, "eth_simulateV1", { validation, blockStateCalls })).error?.code;
  };
  const from = alice.address;
  const fees = { maxFeePerGas: "0x77359400" };
  const calls = (message: object) => ({ calls: [{ from, to: bob.address, ...message }] });
  assert.equal(await codeOf(true, calls({ ...fees, nonce: "0x5" })), -38_011);
  assert.equal(await codeOf(true, calls({})), -38_012);
  assert.equal(await codeOf(false, calls({ gas: "0x1" })), -38_013);
  assert.equal(await codeOf(false, calls({ from: POOR, value: "0x1" })), -38_014);
  assert.equal(await codeOf(false, calls({ gas: "0x7fffffff" })), -38_015);
  assert.equal(await codeOf(false, { blockOverrides: { number: "0x0" } }), -38_020);
  assert.equal(await codeOf(false, { blockOverrides: { time: "0x1" } }), -38_021);
  assert.equal(await codeOf(false, { blockOverrides: { number: "0x200" } }), -38_026);
});

test("viem simulates calls, with the balances that they change", async (t) => {
  const { url } = await startNode(t);
  const client = createPublicClient({ transport: http(url) });
  const [block] = await client.simulateBlocks({
    blocks: [{ calls: [{ account: alice.address, to: bob.address, value: 7n }] }],
    traceTransfers: true,
  });
  assert.equal(block?.number, 1n);
  const [{ status, gasUsed }] = block.calls;
  assert.deepEqual([status, gasUsed], ["success", 21_000n]);
});
