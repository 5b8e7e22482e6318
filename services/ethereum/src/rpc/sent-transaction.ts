/**
 * Finds a transaction by its sender and nonce. There is no index for this, so it does a binary search for the block in
 * which the account's nonce passed that value.
 */

import type { Address } from "@ethereumjs/util";

import { numberOf } from "../chain/executed-block.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { checkState } from "./block-parameter.ts";
import { formatTransaction } from "./format.ts";

/**
 * Returns the formatted transaction, or null if neither a block nor the pool has it.
 * @throws RpcError if the states needed to find its block have been pruned.
 */
export async function sentTransaction(client: ExecutionClient, sender: Address, nonce: bigint): Promise<unknown> {
  const { chain, pool } = client;
  const { pending = [], queued = [] } = pool.content().get(sender.toString()) ?? {};
  const waiting = [...pending, ...queued].find((tx) => tx.nonce === nonce);
  if (waiting !== undefined) return formatTransaction(waiting);
  let [low, high] = [Math.max(chain.oldestState, chain.historyFrom), numberOf(chain.head)];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    // Fall back to the head, because a reorganisation may have shortened the chain during the search.
    const block = (await chain.at(middle)) ?? chain.head;
    if ((await client.stateAfter(block).account(sender)).nonce > nonce) high = middle;
    else low = middle + 1;
  }
  const executed = (await chain.at(low)) ?? chain.head;
  for (const [index, tx] of executed.block.transactions.entries()) {
    if (tx.nonce === nonce && tx.getSenderAddress().equals(sender)) {
      return formatTransaction(tx, { executed, index });
    }
  }
  if (low > 0) checkState(client, low - 1);
  return null;
}
