// Two indexers add up the payments to a shop while the chain forks. The naive one counts a payment twice.
//
//     npm install quorate viem @ethereumjs/vm@^10.1.3 classic-level@3 secp256k1@5
//     node indexer.ts

import { Cluster } from "quorate/testing";
import { createWalletClient, http, type PublicActions, publicActions, testActions } from "viem";
import { mnemonicToAccount } from "viem/accounts";
import { hardhat } from "viem/chains";

/** Reads each block number once. It misses that a block was replaced. */
function naiveIndexer(client: PublicActions) {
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
async function correctIndexer(client: PublicActions) {
  const filter = await client.createEventFilter();
  let total = 0n;
  return async () => {
    for (const { data, removed } of await client.getFilterChanges({ filter })) {
      total += removed ? -BigInt(data) : BigInt(data);
    }
    return total;
  };
}

// A single node runs a development chain, whose blocks a test can replace at will.
const cluster = await Cluster.start({ nodes: 1, services: ["ethereum"] });
const transport = http(`http://${cluster.address("n1", "ethereum")}`);
const client = createWalletClient({ chain: hardhat, transport, cacheTime: 0 })
  .extend(publicActions)
  .extend(testActions({ mode: "hardhat" }));
// The first of the accounts that Hardhat and Foundry also fund.
const account = mnemonicToAccount("test test test test test test test test test test test junk");
const [naive, correct] = [naiveIndexer(client), await correctIndexer(client)];
const report = async (when: string) => console.log(`${when}: naive ${await naive()}, correct ${await correct()}`);
// In place of a shop's contract, this code logs the value that it receives.
const payment = { account, nonce: 0, data: "0x345f5260205fa0", value: 100n } as const;

const beforePayment = await client.snapshot();
await client.sendTransaction(payment);
await report("paid");

// A longer branch replaces the payment's block, as it can under proof of work, and has the payment in a later block.
await client.revert({ id: beforePayment });
await client.mine({ blocks: 2 });
await client.sendTransaction(payment);
await report("after the fork");
await cluster.close();

// Prints:
// paid: naive 100, correct 100
// after the fork: naive 200, correct 100
