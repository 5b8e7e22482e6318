/** What the page shows of a node of a blockchain. */

import type { Address, ConsensusState, Engine, Hash, ObservedChain } from "@quorate/blockchain";
import type { Ledger } from "@quorate/specs/blockchain";

/** The node of the lab: an engine with a minimal execution layer. */
export type ChainProcess = Ledger<Engine & ObservedChain>;

export interface ChainView {
  readonly head: Hash;
  readonly height: number;
  /** The height of the last final block. */
  readonly final: number;
  /** The state of the engine after the head. */
  readonly state: ConsensusState;
  /** Those that may propose and vote on the next block. */
  readonly validators: readonly Address[];
  readonly isFaulty: boolean;
}

/** Returns `before` if nothing has changed. */
export function viewOf({ engine, isFaulty }: ChainProcess, before?: ChainView): ChainView {
  const { hash: head, block, state } = engine.tree.head;
  const final = engine.finalized.height;
  if (before?.head === head && before.final === final) return before;
  const validators = engine.validators.map(({ address }) => address);
  // Each engine has such a state.
  return {
    head,
    height: block.height,
    final,
    state: state as ConsensusState,
    validators,
    isFaulty,
  };
}

/** The beginning of a hash, which tells blocks apart. */
export function shortOf(hash: Hash): string {
  return hash.slice(0, 3);
}
