/**
 * Foundry, Hardhat Ignition and viem's `multicall` with default settings, on three validators of which one is killed.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { chainBy } from "@quorate/testkit/chain";
import { type Cluster, withCluster } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";
import { erc20Abi as abi, type Hex, numberToHex, type PublicClient } from "viem";
import { privateKeyToAddress } from "viem/accounts";

import { keyOf, RECIPIENT } from "./client-sessions.ts";
import { ObservedChain } from "./observed-chain.ts";
import { SolidityProject } from "./solidity-project.ts";

const MULTICALL = "0xcA11bde05977b3631167028862bE2a173976CA11";
const CREATEX = "0xba5Ed099633D3B313e4D5F7bdc1305d3c28ba5Ed";
const DEADLINE_MS = 200_000;

export function testTools(kind: string): void {
  void test(`Solidity tools use a ${kind} chain while a validator is killed`, (t) => {
    return withCluster(chainBy(kind), async (cluster) => {
      const chain = new ObservedChain(cluster);
      await Promise.all([
        useFoundry(new SolidityProject(t, keyOf(0)), chain),
        useIgnition(new SolidityProject(t, keyOf(1)), chain, 1, "basic"),
        useIgnition(new SolidityProject(t, keyOf(2)), chain, 2, "create2"),
        killThird(cluster, chain, kind),
      ]);
    });
  });
}

/**
 * Kills `n3` while a tool's first transaction is in flight. Under proof of stake, `n3` is restarted, because that chain
 * needs all three validators.
 */
async function killThird(cluster: Cluster, chain: ObservedChain, kind: string): Promise<void> {
  const hasSent = async (account: number): Promise<boolean> => {
    const address = privateKeyToAddress(keyOf(account));
    return (await chain.client("n3").getTransactionCount({ address, blockTag: "pending" })) > 0;
  };
  const isSending = async () => (await Promise.all([0, 1, 2].map(hasSent))).includes(true);
  await until("a tool has sent a transaction", isSending, DEADLINE_MS);
  await cluster.process("n3").killed();
  if (kind === "proof-of-stake") await cluster.start("n3");
}

async function useFoundry(project: SolidityProject, chain: ObservedChain): Promise<void> {
  const url = chain.url("n1");
  const { salted, token } = await project.forgeScript(url);
  const sent = await project.cast(
    url,
    "send",
    "--json",
    "--confirmations",
    "3",
    token,
    "transfer(address,uint256)",
    RECIPIENT,
    "9",
  );
  const { transactionHash, status } = JSON.parse(sent) as { transactionHash: Hex; status: Hex };
  assert.equal(status, "0x1");
  assert.equal(await project.cast(url, "call", salted, "totalSupply()(uint256)"), "7");
  assert.match(await project.cast(url, "logs", "--from-block", "0", "--address", token), new RegExp(transactionHash));
  await holdersHaveTokens(chain.client("n2"), token);
}

async function holdersHaveTokens(client: PublicClient, token: Hex): Promise<void> {
  const holders = Array.from({ length: 20 }, (_, index) => 1001n + BigInt(index));
  const contracts = holders.map((holder) => {
    const args = [numberToHex(holder, { size: 20 })] as const;
    return { address: token, abi, functionName: "balanceOf", args } as const;
  });
  const balances = await client.multicall({ contracts, allowFailure: false, multicallAddress: MULTICALL });
  assert.deepEqual(balances, holders);
}

async function useIgnition(
  project: SolidityProject,
  chain: ObservedChain,
  account: number,
  strategy: "basic" | "create2",
): Promise<void> {
  const client = chain.client("n2");
  const sender = privateKeyToAddress(keyOf(account));
  const address = await project.ignite(chain.url("n1"), strategy);
  // The token's whole supply goes to the account or contract that deploys it.
  const creator = strategy === "basic" ? sender : CREATEX;
  const token = { address, abi } as const;
  assert.equal(await client.readContract({ ...token, functionName: "balanceOf", args: [creator] }), 1000n);
  assert.equal(await client.readContract({ ...token, functionName: "allowance", args: [sender, address] }), 5n);
  assert.equal(await project.ignite(chain.url("n2"), strategy), address);
  assert.equal(await client.getTransactionCount({ address: sender }), 2, "nothing is sent again through another node");
}
