/**
 * Measures a development node's CPU time for three workloads: viem's `multicall` of 1,000 `balanceOf` calls, a loop
 * that uses 5 million gas, and `hardhat_mine(5000)`. If Hardhat's node (which runs revm) is installed, it is measured
 * too. The nodes take turns, and each one's best round counts.
 *
 *     npm run peers -- hardhat
 *     npm run bench -w bench -- ethereum-execution --beside ../earlier
 */

import { getCreateAddress } from "ethers";
import { createPublicClient, erc20Abi, type Hex, http, toHex } from "viem";

import { cpuSeconds } from "../clusters.ts";
import { report, type Row } from "../report.ts";
import { type EthereumNode, startNodes } from "./ethereum-nodes.ts";
import { signTransfers, tokenDeployment } from "./ethereum-transactions.ts";

/**
 * Size of one multicall batch: 100 calls of 36 bytes. Batches must be small because this chain has no Multicall3
 * contract. viem then gets the results back as the code of a new contract, which is limited to 24 KiB.
 */
const BATCH_BYTES = 3600;
/** EVM bytecode of a loop that counts down from 190,000 and costs 26 gas per iteration. */
const LOOP = "0x6202e6305b600190038060045700";

const [deployment] = await signTransfers(1, 0, tokenDeployment());
const token = getCreateAddress(deployment!) as Hex;

function readBalances({ url }: EthereumNode): Promise<unknown> {
  const contracts = Array.from({ length: 1000 }, (_, i) => {
    return { address: token, abi: erc20Abi, functionName: "balanceOf", args: [toHex(i + 1, { size: 20 })] } as const;
  });
  const client = createPublicClient({ transport: http(url, { timeout: 120_000, retryCount: 0 }) });
  return client.multicall({ contracts, deployless: true, allowFailure: false, batchSize: BATCH_BYTES });
}

const WORK: readonly (readonly [name: string, rounds: number, run: (node: EthereumNode) => Promise<unknown>])[] = [
  ["1,000 balanceOf", 5, readBalances],
  ["a loop of 5 million gas", 3, (node) => node.call("eth_call", { data: LOOP, gas: toHex(6_000_000) }, "latest")],
  ["hardhat_mine(5000)", 1, (node) => node.call("hardhat_mine", toHex(5000))],
];

const nodes = await startNodes();
const rows: Row[] = [];
try {
  for (const node of nodes) await node.call("eth_sendRawTransaction", deployment!.raw);
  for (const [work, rounds, run] of WORK) {
    const best = new Map<string, number>();
    for (let round = 0; round < rounds; round++) {
      for (const node of nodes) {
        const before = cpuSeconds([node.pid]);
        await run(node);
        best.set(node.name, Math.min(best.get(node.name) ?? Infinity, cpuSeconds([node.pid]) - before));
      }
    }
    for (const [server, seconds] of best) {
      rows.push({
        work,
        server,
        "CPU s": seconds.toFixed(2),
        "to quorate": (seconds / best.get("quorate")!).toFixed(2),
      });
    }
  }
} finally {
  await Promise.all(nodes.map((node) => node.stop()));
}
report("processor time of execution", rows);
