// Two indexers add up the payments to a shop while the chain forks. The naive one counts a payment twice.
//
//     npm install quorate viem @ethereumjs/vm@10 classic-level@3 secp256k1@5
//     node indexer.mjs

import { setTimeout as sleep } from "node:timers/promises";

import { Cluster } from "quorate/testing";
import { createWalletClient, http, publicActions } from "viem";
import { mnemonicToAccount } from "viem/accounts";
import { hardhat } from "viem/chains";

/** Reads each block number once. It misses that a block was replaced. */
function naiveIndexer(client) {
  let [next, total] = [0n, 0n];
  return async () => {
    const last = await client.getBlockNumber();
    if (last < next) return total;
    for (const log of await client.getLogs({ fromBlock: next, toBlock: last })) total += BigInt(log.data);
    next = last + 1n;
    return total;
  };
}

/** Follows a filter, and takes back the logs that it reports as removed. */
async function correctIndexer(client) {
  const filter = await client.createEventFilter();
  let total = 0n;
  return async () => {
    for (const { data, removed } of await client.getFilterChanges({ filter })) {
      total += removed ? -BigInt(data) : BigInt(data);
    }
    return total;
  };
}

const flags = { chain: "proof-of-work" };
const cluster = await Cluster.start({ nodes: 2, services: ["ethereum"], flags });
const account = mnemonicToAccount("test test test test test test test test test test test junk");
const [near, far] = cluster.nodes.map((node) => {
  const transport = http(`http://${cluster.address(node, "ethereum")}`);
  const options = { account, chain: hardhat, transport, pollingInterval: 100, cacheTime: 0 };
  return createWalletClient(options).extend(publicActions);
});
const [naive, correct] = [naiveIndexer(near), await correctIndexer(near)];
const report = async (when) => console.log(`${when}: naive ${await naive()}, correct ${await correct()}`);

await cluster.cut("n1"); // Each node now mines a chain of its own.
// In place of a shop's contract, this code logs the value that it receives.
const hash = await near.sendTransaction({ data: "0x345f5260205fa0", value: 100n });
const { blockHash } = await near.waitForTransactionReceipt({ hash });
await report("paid");

const height = await near.getBlockNumber();
await cluster.pause("n1"); // So the other chain becomes the longer one.
while ((await far.getBlockNumber()) <= height + 6n) await sleep(100);
await cluster.heal(); // n1 changes to that chain, and the payment returns to the pool.
while ([blockHash, null].includes((await near.getTransaction({ hash })).blockHash)) await sleep(100);
await report("after the fork");
await cluster.close();

// Prints:
// paid: naive 100, correct 100
// after the fork: naive 200, correct 100
