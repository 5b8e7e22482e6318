/** The part of a blockchain node's state that the page shows. */

import type { Address, ConsensusState, Engine, Hash, ObservedChain } from "@quorate/blockchain";
import type { SimNode } from "@quorate/subjects/blockchain";

/** A simulated blockchain node: a consensus engine with a minimal execution layer. */
export type ChainProcess = SimNode<Engine & ObservedChain>;

export interface ChainView {
  readonly head: Hash;
  readonly height: number;
  /** The height of the last final block. */
  readonly final: number;
  /** The consensus engine's state after the head block. */
  readonly state: ConsensusState;
  /** The validators that may propose and vote on the next block. */
  readonly validators: readonly Address[];
  readonly isFaulty: boolean;
}

/**
 * Extracts what the page shows of a node. Returns the previous result, `before`, if neither the head nor the last final
 * block has changed.
 */
export function viewOf({ engine, isFaulty }: ChainProcess, before?: ChainView): ChainView {
  const { hash: head, block, state } = engine.tree.head;
  const final = engine.finalized.height;
  if (before?.head === head && before.final === final) return before;
  const validators = engine.validators.map(({ address }) => address);
  // The cast is safe because every engine's state is a `ConsensusState`.
  return { head, height: block.height, final, state: state as ConsensusState, validators, isFaulty };
}

/** Shortens a hash to its first characters, which are enough to tell the blocks in the picture apart. */
export function shortOf(hash: Hash): string {
  return hash.slice(0, 3);
}
