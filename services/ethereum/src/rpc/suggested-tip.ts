/** The tip that a transaction should offer: 1 gwei, or more while the pool has too many for a block. */

import { tipOf } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";
import type { ExecutedBlock } from "../chain/executed-block.ts";

const GWEI = 1_000_000_000n;
/** So many transactions fit into every block. */
const FEW = 100;

/** Tips after each head: they need the order of the whole pool. */
const tips = new WeakMap<ExecutedBlock, bigint>();

export function suggestedTip(client: ExecutionClient): bigint {
  const { chain, pool } = client;
  if (pool.size <= FEW) return GWEI;
  const tip = tips.get(chain.head) ?? tipForNextBlock(client);
  tips.set(chain.head, tip);
  return tip;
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
