/**
 * Measures a development node's processor time for the three things that users of an ERC-20 token do most: estimating
 * a transfer, sending transfers (250 in a block), and calling `balanceOf`. A fourth workload shows the cost of a call
 * from one contract to another. Each transfer goes to a new holder, and each query names a different one.
 *
 *     npm run peers -- anvil solidity
 *     npm run bench -w bench -- ethereum-token [--beside DIR]
 *
 * Hardhat 3 and anvil are measured too if they are installed. The nodes take turns.
 * The floor is `runTx` of the bare EVM library in this process, with the state in plain maps. It has no trie, no
 * signature and no JSON-RPC. `--quick` runs a small size, to check that the benchmark works.
 * `QUORATE_BENCH_ROUNDS` is the number of measured rounds (3).
 */

import { EthereumPeer } from "@quorate/testkit/peers/ethereum";
import { hasPeer } from "@quorate/testkit/peers/installed";
import { getCreateAddress, toBeHex } from "ethers";

import { cpuSeconds } from "../clusters.ts";
import { Samples, setting } from "../samples.ts";
import { bareLibrary, type Call } from "./ethereum-floor.ts";
import { EthereumNode, startQuorateNodes } from "./ethereum-nodes.ts";
import { signTransfers, tokenDeployment } from "./ethereum-transactions.ts";

const IS_QUICK = process.argv.includes("--quick");
/** The first round warms up, and does not count. */
const ROUNDS = 1 + (IS_QUICK ? 1 : setting("ROUNDS", 3));
const BLOCK = 250;
/** The number of operations of each kind in one round. */
const COUNT = IS_QUICK ? BLOCK : 3 * BLOCK;
const BATCH = 50;
/** The workload of call frames has this many STATICCALLs in each `eth_call`. */
const FRAMES = 100;
/** Linux counts CPU time in steps of 10 ms, so a fast node repeats its queries until it has used this many seconds. */
const MIN_CPU_SECONDS = 0.2;

const [deployment] = await signTransfers(1, 0, tokenDeployment());
const { from } = deployment!;
const to = getCreateAddress(deployment!);
const holder = (index: number): string => toBeHex(0x1000 + index, 32).slice(2);
const transfer = (index: number): Call => ({ from, to, data: `0xa9059cbb${holder(index)}${toBeHex(1, 32).slice(2)}` });
const balanceOf = (index: number): Call => ({ from, to, data: `0x70a08231${holder(index)}` });
/** Creation code that calls the token's `decimals()` `FRAMES` times. */
const LOOP = `0x63313ce5675f52${toBeHex(0x6000 + FRAMES).slice(2)}5b5f5f6004601c73${to.slice(2)}5afa50600190038060095700`;

interface Work {
  readonly name: string;
  readonly operations: number;
  /** Whether the work changes nothing, so that a node can repeat it. */
  readonly isQuery: boolean;
  readonly calls: readonly Call[];
  readonly run: (node: EthereumNode) => Promise<void>;
}

async function inBatches(node: EthereumNode, method: string, calls: readonly (readonly unknown[])[]): Promise<void> {
  for (let at = 0; at < calls.length; at += BATCH) await node.callAll(method, calls.slice(at, at + BATCH));
}

function queries(name: string, method: string, calls: readonly Call[], operations: number = calls.length): Work {
  return {
    name,
    operations,
    isQuery: true,
    calls,
    run: (node) =>
      inBatches(
        node,
        method,
        calls.map((call) => [call, "latest"]),
      ),
  };
}

async function workOf(round: number): Promise<readonly Work[]> {
  const indexes = Array.from({ length: COUNT }, (_, i) => round * COUNT + i);
  const signed: (readonly [string])[] = [];
  for (const index of indexes) {
    const [tx] = await signTransfers(1, index + 1, {
      ...tokenDeployment(),
      to,
      data: transfer(index).data,
      gasLimit: 100_000,
    });
    signed.push([tx!.raw]);
  }
  const run = async (node: EthereumNode): Promise<void> => {
    for (let at = 0; at < COUNT; at += BLOCK) {
      await inBatches(node, "eth_sendRawTransaction", signed.slice(at, at + BLOCK));
      await node.call("evm_mine");
    }
    const balance = await node.call("eth_call", balanceOf(indexes.at(-1)!), "latest");
    if (Number(balance) !== 1) throw new Error(`${node.name} has not executed all transfers`);
  };
  const loops = Array.from({ length: COUNT / 10 }, () => ({ from, data: LOOP }));
  return [
    queries("gas estimate", "eth_estimateGas", indexes.map(transfer)),
    { name: "token transfer, 250 in a block", operations: COUNT, isQuery: false, calls: indexes.map(transfer), run },
    queries("`balanceOf`", "eth_call", indexes.map(balanceOf)),
    queries("call between contracts", "eth_call", loops, loops.length * FRAMES),
  ];
}

const nodes = [...(await startQuorateNodes())];
const samples = new Samples();
try {
  const add = (name: string, peer: EthereumPeer) =>
    nodes.push(new EthereumNode(name, peer.url, peer.pids[0]!, () => peer.stop()));
  if (hasPeer("solidity")) add("Hardhat", await EthereumPeer.hardhat3());
  if (hasPeer("anvil")) add("anvil", await EthereumPeer.anvil(["--silent"]));
  for (const node of nodes) {
    await node.call("hardhat_setLoggingEnabled", false);
    await node.call("evm_setAutomine", false);
    await node.call("eth_sendRawTransaction", deployment!.raw);
    await node.call("evm_mine");
  }
  const floor = await bareLibrary();
  await floor([{ from, data: tokenDeployment().data! }]);
  for (let round = 0; round < ROUNDS; round++) {
    for (const { name, operations, isQuery, calls, run } of await workOf(round)) {
      const note = (server: string, seconds: number): void => {
        if (round > 0) samples.add(server, `CPU time per ${name}`, (1e6 * seconds) / operations, "µs");
      };
      for (const node of nodes) {
        const before = cpuSeconds([node.pid]);
        let [runs, seconds] = [0, 0];
        while (seconds < MIN_CPU_SECONDS) {
          await run(node);
          runs++;
          seconds = cpuSeconds([node.pid]) - before;
          if (!isQuery) break;
        }
        note(node.name, seconds / runs);
      }
      note("floor", await floor(calls));
    }
  }
} finally {
  await Promise.all(nodes.map((node) => node.stop()));
}
samples.print("processor time of an ERC-20 token");
