/**
 * Fills in the history of a node that started from a downloaded state. The node already has the earlier blocks, but not
 * their receipts and states, which indexers need. So it executes them in the background, oldest first, while it follows
 * the chain. When it has finished, it cannot be told apart from a node that has run since the genesis block.
 */

import type { Header } from "@quorate/blockchain";
import { invariant } from "@quorate/kernel";
import { createAddressFromString } from "@ethereumjs/util";

import { type OpenExecution, attributesOf } from "../consensus/consensus-adapter.ts";
import { storedBlock } from "../consensus/engine-blocks.ts";
import { TrieNodes } from "../storage/trie-nodes.ts";

/**
 * Executes the blocks that the chain has skipped. Progress is stored with each block, so the next start continues here.
 * @param offendersOf - Returns the validators whose stakes a block slashes.
 */
export async function executeHistory(
  { client, store }: OpenExecution,
  offendersOf: (header: Header) => readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { chain } = client;
  if (chain.skipped === undefined) return;
  // Use separate trie nodes, so that each new node is written together with the block that created it.
  const nodes = new TrieNodes(store);
  const executor = client.executorOn(nodes);
  const { first, last } = chain.skipped;
  let parent = (await chain.at(first - 1))!;
  for (let height = first; height <= last && !signal.aborted; height++) {
    const block = (await storedBlock(store, height))!;
    const chosen = attributesOf(block.parent, block.timestamp, createAddressFromString(block.proposer));
    const attributes = { ...chosen, offenders: offendersOf(block) };
    const verdict = await executor.execute(block.payload, parent, attributes);
    invariant(verdict.type === "valid", `the final block ${height} is valid`);
    parent = verdict.block;
    await chain.addSkipped(parent, nodes);
  }
}
