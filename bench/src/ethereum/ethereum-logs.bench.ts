/**
 * Measures what the index of logs saves and what it costs, in the node's processor time.
 *
 *     npm run bench -w bench -- ethereum-logs [--beside DIR] [--quick]
 *
 * A development chain gets 83,000 blocks with one event each, and is then asked for the history of single items. A
 * validator, which keeps its chain on disk, gets full blocks of the same events. Each event has an address and four
 * topics, of which two never repeat within a block. The contract does nothing else, so the index has as large a share
 * of the work as it can have.
 */

import { setTimeout as pause } from "node:timers/promises";

import { getCreateAddress, toBeHex } from "ethers";

import { cpuSeconds } from "../clusters.ts";
import { counted, Samples } from "../samples.ts";
import { type EthereumNode, startQuorateNodes } from "./ethereum-nodes.ts";
import { signTransfers, tokenDeployment } from "./ethereum-transactions.ts";

const IS_QUICK = process.argv.includes("--quick");
const BLOCKS = IS_QUICK ? 1000 : 83_000;
const ROUNDS = 5;
/** The number of times that each item is handed on. */
const HISTORY = 5;
const ITEMS = BLOCKS / HISTORY;
const BATCH = 100;
/** The validator's transactions in one round. A node takes at most 1,024 from one account at a time. */
const TRANSACTIONS = IS_QUICK ? BATCH : 1000;
/** Linux counts CPU time in steps of 10 ms, so a fast node repeats its searches until it has used this many seconds. */
const MIN_CPU_SECONDS = 0.5;

/**
 * Creation code for a contract that logs four topics: 1, the first word of its call data, its caller, and the second
 * word.
 */
const EMITTER = "0x6b602035335f3560015f5fa4005f52600c6014f3";
const [deployment] = await signTransfers(1, 0, { ...tokenDeployment(), data: EMITTER });
const { from } = deployment!;
const to = getCreateAddress(deployment!);
const eventOf = (index: number): string => toBeHex(index % ITEMS, 32) + toBeHex(index, 32).slice(2);
const samples = new Samples();

async function secondsOf(node: EthereumNode, work: () => Promise<void>): Promise<number> {
  const before = cpuSeconds([node.pid]);
  await work();
  return cpuSeconds([node.pid]) - before;
}

async function withNodes(chain: string, measure: (nodes: readonly EthereumNode[]) => Promise<void>): Promise<void> {
  const nodes = await startQuorateNodes(undefined, chain);
  try {
    for (const node of nodes) await node.call("eth_sendRawTransactionSync", deployment!.raw);
    await measure(nodes);
  } finally {
    await Promise.all(nodes.map((node) => node.stop()));
  }
}

async function fill(node: EthereumNode): Promise<void> {
  for (let round = 0; round < ROUNDS; round++) {
    const seconds = await secondsOf(node, async () => {
      for (let at = (round * BLOCKS) / ROUNDS; at < ((round + 1) * BLOCKS) / ROUNDS; at += BATCH) {
        const calls = Array.from({ length: BATCH }, (_, i) => [{ from, to, data: eventOf(at + i), gas: "0x10000" }]);
        await node.callAll("eth_sendUnsignedTransaction", calls);
      }
    });
    samples.add(node.name, "CPU time per block with one event, in memory", (1e6 * seconds * ROUNDS) / BLOCKS, "µs");
  }
  if (Number(await node.call("eth_blockNumber")) !== BLOCKS + 1) throw new Error(`${node.name} has other blocks`);
}

async function search(node: EthereumNode, round: number): Promise<void> {
  let [searches, seconds] = [0, 0];
  const before = cpuSeconds([node.pid]);
  for (; seconds < MIN_CPU_SECONDS; seconds = cpuSeconds([node.pid]) - before) {
    // Each search names another item, so that it does not find its blocks in the cache.
    const topics = [toBeHex(1, 32), toBeHex((round * 3001 + searches++) % ITEMS, 32)];
    const logs = (await node.call("eth_getLogs", { address: to, topics, fromBlock: "0x0" })) as readonly unknown[];
    if (logs.length !== HISTORY) throw new Error(`${node.name} has found ${logs.length} events`);
  }
  samples.add(
    node.name,
    `CPU time for one item's history among ${counted(BLOCKS, "block")}`,
    (1e3 * seconds) / searches,
    "ms",
  );
}

await withNodes("dev", async (nodes) => {
  // The nodes work at the same time, because each takes minutes.
  await Promise.all(nodes.map(fill));
  for (let round = 0; round < 3; round++) for (const node of nodes) await search(node, round);
});

await withNodes("bft", async (nodes) => {
  // The first round warms up, and does not count.
  for (let round = 0; round <= ROUNDS; round++) {
    const signed: (readonly [string])[] = [];
    for (let index = round * TRANSACTIONS; index < (round + 1) * TRANSACTIONS; index++) {
      const [tx] = await signTransfers(1, index + 1, { to, data: eventOf(index), gasLimit: 30_000 });
      signed.push([tx!.raw]);
    }
    for (const node of nodes) {
      const seconds = await secondsOf(node, async () => {
        for (let at = 0; at < TRANSACTIONS; at += BATCH)
          await node.callAll("eth_sendRawTransaction", signed.slice(at, at + BATCH));
        while (Number(await node.call("eth_getTransactionCount", from, "latest")) <= (round + 1) * TRANSACTIONS)
          await pause(100);
      });
      if (round > 0)
        samples.add(
          node.name,
          "CPU time per event in a validator's blocks, on disk",
          (1e6 * seconds) / TRANSACTIONS,
          "µs",
        );
    }
  }
});
samples.print("the index of logs");
