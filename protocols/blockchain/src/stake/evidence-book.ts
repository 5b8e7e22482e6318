/** Holds evidence of equivocation (a validator's two conflicting votes) until a block includes it. */

import type { Entry } from "../block-tree.ts";
import type { Equivocation, StakeSeal } from "../seals.ts";
import type { Address } from "../crypto.ts";
import type { StakeState } from "../state.ts";
import { absentFrom, isPunishable } from "./rules.ts";

const MOST = 16;

export class EvidenceBook {
  private all: readonly Equivocation[] = [];

  /**
   * Stores evidence, and returns whether it was kept. One proof per validator is enough, so further ones are dropped.
   */
  add(equivocation: Equivocation): boolean {
    if (this.has(equivocation.first.voter) || this.all.length >= MOST) return false;
    this.all = [...this.all, equivocation];
    return true;
  }

  has(voter: Address): boolean {
    return this.all.some(({ first }) => first.voter === voter);
  }

  /**
   * Builds the proof-of-stake header fields (the seal) for the block after `parent`. They include the evidence from the
   * last `evidenceBlocks` heights. Evidence that no future block may include is dropped.
   */
  seal(parent: Entry<StakeState>, evidenceBlocks: number): StakeSeal {
    const { state, updates } = parent;
    this.all = this.all.filter(({ first }) => {
      return first.height > state.height - evidenceBlocks && isPunishable(state, first.voter);
    });
    const evidence = this.all.filter(({ first }) => first.height <= state.height);
    return { type: "stake", updates, evidence, absent: absentFrom(parent) };
  }
}
