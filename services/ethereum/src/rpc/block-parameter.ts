/** Resolves the block parameter of an RPC call, which is a tag, a number or a hash (EIP-1898). */

import { type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import type { Hex } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { invalidParams, refused } from "./errors.ts";
import { fields, hash, quantity } from "./parameters.ts";

const HASH_LENGTH = 66;

/** Returns the block that a parameter names, or undefined if there is no such block. */
export async function findBlock(client: ExecutionClient, value: unknown): Promise<ExecutedBlock | undefined> {
  const { chain } = client;
  switch (value) {
    case "latest":
      return chain.head;
    case "pending":
      return client.pending();
    case "earliest":
      return chain.genesis;
    case "safe":
      return chain.safe;
    case "finalized":
      return chain.finalized;
    default:
      break;
  }
  if (typeof value === "string" && value.length === HASH_LENGTH) {
    return byHash(client, hash(value, "block hash"));
  }
  if (typeof value !== "object" || value === null) return chain.at(heightOf(value));
  const given = fields(value, "block");
  if (given["blockHash"] === undefined) return chain.at(heightOf(given["blockNumber"]));
  const block = await byHash(client, hash(given["blockHash"], "blockHash"));
  if (block !== undefined && given["requireCanonical"] === true) {
    if (!(await chain.isCanonical(block))) throw refused("hash is not currently canonical");
  }
  return block;
}

async function byHash({ chain }: ExecutionClient, id: Hex): Promise<ExecutedBlock | undefined> {
  const block = await chain.get(id);
  // A node that started from a downloaded state stores that state's block without its transactions, so it must not
  // serve that block.
  if (block !== undefined) chain.checkExecuted(numberOf(block));
  return block;
}

/**
 * Returns the block whose state a call reads, which is the head by default.
 * @throws RpcError if the block does not exist, or its state has been pruned.
 */
export async function stateBlock(client: ExecutionClient, value: unknown): Promise<ExecutedBlock> {
  const block = await findBlock(client, value ?? "latest");
  if (block === undefined) throw refused("header not found");
  checkState(client, numberOf(block));
  return block;
}

/**
 * Checks that the state after the block at `height` is still available.
 * @throws RpcError if it has been pruned.
 */
export function checkState({ chain }: ExecutionClient, height: number): void {
  chain.checkExecuted(height);
  if (height >= chain.oldestState) return;
  const reason = `the states before block ${chain.oldestState} were deleted`;
  throw refused(`missing trie node: ${reason} (--state-history)`);
}

function heightOf(value: unknown): number {
  const number = quantity(value, "block");
  if (number > Number.MAX_SAFE_INTEGER) throw invalidParams("invalid block: the number is too large");
  return Number(number);
}
