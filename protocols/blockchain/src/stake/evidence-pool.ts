/** Holds evidence of equivocation (a validator's two conflicting votes) until a block includes it. */

import type { Equivocation, Vote } from "../seals.ts";
import type { Address } from "../crypto.ts";
import type { StakeState } from "../state.ts";
import { isPunishable } from "./rules.ts";

/** The most validators against which evidence is kept at one time. */
const EVIDENCE_MAX = 16;

export class EvidencePool {
  all: readonly Equivocation[] = [];

  /**
   * Stores evidence, and returns whether it was kept. One proof per validator is enough, so further ones are dropped.
   */
  add(equivocation: Equivocation): boolean {
    if (this.has(equivocation.first.voter) || this.all.length >= EVIDENCE_MAX) return false;
    this.all = [...this.all, equivocation];
    return true;
  }

  has(voter: Address): boolean {
    return this.all.some(({ first }) => first.voter === voter);
  }

  /**
   * Returns the evidence that the block after `state` may include: that from the last `evidenceBlocks` heights, against
   * validators that can still be punished.
   */
  forBlockAfter(state: StakeState, evidenceBlocks: number): readonly Equivocation[] {
    return this.all.filter(({ first }) => {
      return first.height <= state.height && isCurrent(first, state, evidenceBlocks);
    });
  }

  /** Drops the evidence that no block after `state` may include. */
  forget(state: StakeState, evidenceBlocks: number): void {
    this.all = this.all.filter(({ first }) => isCurrent(first, state, evidenceBlocks));
  }
}

function isCurrent({ height, voter }: Vote, state: StakeState, evidenceBlocks: number): boolean {
  return height > state.height - evidenceBlocks && isPunishable(state, voter);
}
