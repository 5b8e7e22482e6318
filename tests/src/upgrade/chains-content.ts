/** Writes to an Ethereum chain and reads everything back, through the ports that all releases have. */

import assert from "node:assert/strict";

import type { Cluster, NodeName } from "@quorate/testkit/cluster";
import { CURRENT, type Release } from "@quorate/testkit/releases";
import { until } from "@quorate/testkit/wait";
import { type Hex, toHex } from "viem";

import { keyOf, RECIPIENT, send } from "../ethereum/client-sessions.ts";

/** The `host:port` of a node's JSON-RPC port, and that of its HTTP port. */
export interface ChainNode {
  readonly ethereum: string;
  readonly http: string;
}

/** The answers of a node about the blocks up to `height`, by their requests. */
export interface Content {
  readonly height: number;
  /** The hash of the transaction that deployed a contract in that block. */
  readonly deployment: Hex;
  readonly answers: Readonly<Record<string, unknown>>;
}

interface Receipt {
  readonly status: Hex;
  readonly blockNumber: Hex;
  readonly contractAddress: Hex;
}

interface Validators {
  readonly validators: readonly { readonly address: string }[];
  readonly openVotes?: readonly { readonly candidate: string }[];
}

/** An account that the validators vote on. It runs no node. */
const CANDIDATE: string = `0x${"c".repeat(40)}`;
/** A constructor that stores 7 in slot 0, emits a log with the topics 1 and 2, and leaves one byte of code. */
const CONTRACT = "0x60075f55600260015f5fa260015ff3";
const OUR_LOGS = { fromBlock: "0x0", topics: [null, toHex(2, { size: 32 })] };
/** Proof of work usually finds a block within seconds, but sometimes needs much longer. */
export const CHAIN_DEADLINE_MS: number = 120_000;

export function nodeIn(cluster: Cluster, name: NodeName): ChainNode {
  return { ethereum: `${cluster.host}:${cluster.base(name) + 7}`, http: cluster.http(name) };
}

export async function rpc<Result>(node: ChainNode, method: string, ...params: readonly unknown[]): Promise<Result> {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
  const response = await fetch(`http://${node.ethereum}`, { method: "POST", body });
  const { result, error } = (await response.json()) as { result: Result; error?: object };
  assert.equal(error, undefined);
  return result;
}

/** Runs a `quorate` command that must succeed, and returns its output. */
export async function succeeds(release: Release, ...words: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await release.quorate(...words);
  assert.equal(status, 0, stderr);
  return stdout;
}

/** Sends a payment, and does not wait for its block. */
export function sendPayment({ ethereum }: ChainNode): Promise<Hex> {
  return send({ urls: [`http://${ethereum}`], key: keyOf(1) });
}

/** Makes a payment and deploys a contract, and returns what the chain then holds. */
export async function write(node: ChainNode): Promise<Content> {
  const sender = { urls: [`http://${node.ethereum}`], key: keyOf(0) };
  await send(sender);
  const deployment = await send(sender, { to: null, data: CONTRACT, gas: 200_000n });
  // Try again if the reading fails, because proof of authority may replace the block meanwhile.
  return until("the contract is deployed", () => readUpTo(node, deployment), CHAIN_DEADLINE_MS);
}

/** Reads the blocks up to the one with a deployment, and their transactions, receipts, states and logs. */
export async function readUpTo(node: ChainNode, deployment: Hex): Promise<Content> {
  const receipt = await rpc<Receipt | null>(node, "eth_getTransactionReceipt", deployment);
  assert.equal(receipt?.status, "0x1");
  const [height, contract] = [Number(receipt.blockNumber), receipt.contractAddress];
  const answers: Record<string, unknown> = {};
  const ask = async <Result>(method: string, ...params: readonly unknown[]): Promise<Result> => {
    const result = await rpc<Result>(node, method, ...params);
    answers[`${method} ${JSON.stringify(params)}`] = result;
    return result;
  };
  for (const block of Array.from({ length: height + 1 }, (_, at) => toHex(at))) {
    const { transactions } = await ask<{ transactions: readonly Hex[] }>("eth_getBlockByNumber", block, false);
    for (const hash of transactions) {
      await ask("eth_getTransactionByHash", hash);
      await ask("eth_getTransactionReceipt", hash);
    }
    await ask("eth_getBalance", RECIPIENT, block);
  }
  const toBlock = toHex(height);
  assert.equal(await ask("eth_getCode", contract, toBlock), "0x00");
  assert.equal(Number(await ask("eth_getStorageAt", contract, "0x0", toBlock)), 7);
  // Each of these searches uses other keys of the index.
  for (const filter of [OUR_LOGS, { address: contract }, {}]) {
    const logs = await ask<readonly { address: Hex }[]>("eth_getLogs", { fromBlock: "0x0", toBlock, ...filter });
    assert.equal(logs.at(-1)?.address, contract);
  }
  return { height, deployment, answers };
}

/** Asserts that a node gives the same answers as the one that wrote the content. */
export async function readsBack(node: ChainNode, content: Content): Promise<void> {
  const hasAll = async () => Number(await rpc(node, "eth_blockNumber")) >= content.height;
  await until(`the node has block ${content.height}`, hasAll, CHAIN_DEADLINE_MS);
  assert.deepEqual(await readUpTo(node, content.deployment), content);
}

/** Asserts that a node has the content, and that its chain and its index of logs go on. */
export async function goesOn(node: ChainNode, content: Content): Promise<Content> {
  await readsBack(node, content);
  return write(node);
}

/** Makes a node vote for {@link CANDIDATE}. */
export async function vote({ http }: ChainNode): Promise<void> {
  await succeeds(CURRENT, "chain", "vote", "add", CANDIDATE, "--endpoints", http);
}

/** Says what the chain has recorded about {@link CANDIDATE}. */
export async function standing({ http }: ChainNode): Promise<"admitted" | "proposed" | undefined> {
  const shown = await succeeds(CURRENT, "chain", "validators", "--json", "--endpoints", http);
  const { validators, openVotes = [] } = JSON.parse(shown) as Validators;
  if (validators.some(({ address }) => address === CANDIDATE)) return "admitted";
  return openVotes.some(({ candidate }) => candidate === CANDIDATE) ? "proposed" : undefined;
}

/** Lets a restored validator sign as soon as it has opened its chain. */
export async function resume({ http }: ChainNode): Promise<void> {
  // Wait with a cheap request first, because each command costs a process.
  const isOpen = async () => /"secondsSinceBlock"/.test(await (await fetch(`http://${http}/status`)).text());
  await until("the node has opened its chain", isOpen, CHAIN_DEADLINE_MS);
  await until("the validator resumes", () => succeeds(CURRENT, "chain", "resume", "--endpoints", http));
}
