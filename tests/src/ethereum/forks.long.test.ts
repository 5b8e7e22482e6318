/**
 * Checks what an application sees when a test partitions the validators of a `quorate/testing` cluster, and then heals
 * the partition.
 */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { until as within } from "@quorate/testkit/wait";
import { Cluster } from "quorate/testing";
import { createWalletClient, type Hex, http, publicActions } from "viem";
import { privateKeyToAccount } from "viem/accounts";
import { hardhat } from "viem/chains";

import { keyOf, RECIPIENT } from "./client-sessions.ts";

type Client = ReturnType<typeof clientOf>;

/** Code of a transaction that emits one log. */
const LOG = "0x5f5fa0";
const DEADLINE_MS = 120_000;

function until(what: string, attempt: () => Promise<boolean>): Promise<boolean> {
  return within(what, attempt, DEADLINE_MS);
}

function clientOf(cluster: Cluster, name: string, timeout = DEADLINE_MS) {
  const transport = http(`http://${cluster.address(name, "ethereum")}`, { retryCount: 0, timeout });
  const account = privateKeyToAccount(keyOf(0));
  return createWalletClient({ account, chain: hardhat, transport, cacheTime: 0 }).extend(publicActions);
}

/** Resolves to the cluster, and to clients of its first and its last node. */
async function start(t: TestContext, chain: string, nodes: number) {
  // The test of proof of authority counts empty blocks, so that chain must not slow down.
  const flags = { chain, ...(chain === "proof-of-authority" && { emptyBlockPeriod: 1 }) };
  const cluster = await Cluster.start({ nodes, services: ["ethereum"], flags });
  t.after(() => cluster.close());
  return [cluster, clientOf(cluster, "n1"), clientOf(cluster, `n${nodes}`)] as const;
}

/** Returns the hash of the block that contains a transaction, or null while the transaction is still in the pool. */
async function blockOf(client: Client, hash: Hex): Promise<Hex | null> {
  return (await client.getTransaction({ hash })).blockHash;
}

function finalized(client: Client) {
  return client.getBlock({ blockTag: "finalized" });
}

/** Returns the highest timestamp, in seconds, that a block created up to now can have. */
function latestTimestamp(): number {
  return Date.now() / 1000 + 2;
}

async function grows(client: Client, blocks: bigint): Promise<void> {
  const goal = (await client.getBlockNumber()) + blocks;
  await until(`the node has block ${goal}`, async () => (await client.getBlockNumber()) >= goal);
}

test("under proof of work, both sides of a partition grow, and a transaction on the shorter fork is included again", async (t) => {
  const [cluster, loser, winner] = await start(t, "proof-of-work", 2);
  await cluster.cut("n1");
  const logs = await loser.createEventFilter();
  const hash = await loser.sendTransaction({ data: LOG });
  await until("the first side includes it", async () => (await blockOf(loser, hash)) !== null);
  const [replaced, pending] = [await blockOf(loser, hash), await loser.createPendingTransactionFilter()];
  const height = await loser.getBlockNumber();
  await cluster.pause("n1");
  await assert.rejects(clientOf(cluster, "n1", 300).getBlockNumber(), { name: "TimeoutError" });
  await until("the other side is longer", async () => (await winner.getBlockNumber()) > height + 6n);
  await assert.rejects(blockOf(winner, hash), { name: "TransactionNotFoundError" });
  const { timestamp } = await winner.getBlock();
  assert.ok(timestamp <= latestTimestamp(), "the chain is not ahead of the clock");

  await cluster.heal();
  await until("both sides have it in one block", async () => {
    const [one, other] = [await blockOf(loser, hash), await blockOf(winner, hash)];
    return one !== null && one === other;
  });
  const changes = await loser.getFilterChanges({ filter: logs });
  const [first, second, third] = changes.map(({ blockHash, removed }) => ({ blockHash, removed }));
  assert.deepEqual(
    [first, second],
    [
      { blockHash: replaced, removed: false },
      { blockHash: replaced, removed: true },
    ],
  );
  assert.ok(third?.removed === false && third.blockHash !== replaced);
  assert.ok((await loser.getFilterChanges({ filter: pending })).includes(hash), "it was back in the pool");
});

test("under proof of stake, the halves of a partition finalize nothing, and a transaction waits until it heals", async (t) => {
  const [cluster, one, other] = await start(t, "proof-of-stake", 4);
  await until("the chain has begun", async () => (await one.getBlockNumber()) > 0n);
  await cluster.cut("n1", "n2");
  const cut = latestTimestamp();
  const hash = await one.sendTransaction({ to: RECIPIENT });
  await until("its own side has it", async () => (await blockOf(clientOf(cluster, "n2"), hash)) === null);
  // Wait as long as four blocks would take.
  await pause(4000);
  for (const side of [one, other]) assert.ok((await finalized(side)).timestamp <= cut);
  assert.equal(await blockOf(one, hash), null);
  await assert.rejects(blockOf(other, hash), { name: "TransactionNotFoundError" });

  await cluster.heal();
  await until("the other side includes it", async () => (await blockOf(other, hash)) !== null);
  const { blockNumber } = await other.getTransactionReceipt({ hash });
  assert.ok((await finalized(other)).number >= blockNumber);
});

test("under proof of authority, a minority stops while the majority grows, and follows it once the partition heals", async (t) => {
  const [cluster, minority, majority] = await start(t, "proof-of-authority", 3);
  await cluster.cut("n1");
  const cut = latestTimestamp();
  const hash = await minority.sendTransaction({ to: RECIPIENT });
  await grows(majority, 4n);
  const { parentHash: blockHash, number } = await minority.getBlock();
  assert.ok(number === 0n || (await minority.getBlock({ blockHash })).timestamp <= cut, "it signs one block at most");

  await cluster.heal();
  await until("the majority includes it", async () => (await blockOf(majority, hash)) !== null);
});
