/**
 * Suggests the tip that a transaction should offer. It is 1 gwei, or more while the pool holds more transactions than
 * fit into a block. Where gas is free it is always 0, because senders may have no ether at all.
 */

import { tipOf } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";
import type { ExecutedBlock } from "../chain/executed-block.ts";

const GWEI = 1_000_000_000n;
/** A pool with at most this many transactions is assumed to fit into one block. */
const FEW = 100;

/** Caches the suggested tip for each head, because computing it sorts the whole pool. */
const tips = new WeakMap<ExecutedBlock, bigint>();

export function suggestedTip(client: ExecutionClient): bigint {
  const { chain, pool } = client;
  if (client.rules.freeGas) return 0n;
  if (pool.size <= FEW) return GWEI;
  return tips.getOrInsertComputed(chain.head, () => tipForNextBlock(client));
}

function tipForNextBlock(client: ExecutionClient): bigint {
  const { baseFee } = client;
  let left = client.gasLimit;
  for (const tx of client.candidates()) {
    left -= tx.gasLimit;
    if (left > 0n) continue;
    const needed = (tipOf(tx, baseFee) * 11n) / 10n + 1n;
    return needed > GWEI ? needed : GWEI;
  }
  return GWEI;
}
