/** Proofs that validators have voted twice, until a block contains them. */

import type { Entry } from "../block-tree.ts";
import type { Equivocation, StakeSeal } from "../seals.ts";
import type { Address } from "../crypto.ts";
import type { StakeState } from "../state.ts";
import { absentFrom, isPunishable } from "./rules.ts";

const MOST = 16;

export class EvidenceBook {
  private all: readonly Equivocation[] = [];

  /** Returns whether the proof is new: one for each validator is enough. */
  add(equivocation: Equivocation): boolean {
    if (this.has(equivocation.first.voter) || this.all.length >= MOST) return false;
    this.all = [...this.all, equivocation];
    return true;
  }

  has(voter: Address): boolean {
    return this.all.some(({ first }) => first.voter === voter);
  }

  /** The seal of the block after `parent`, with the proofs of its last `evidenceBlocks` heights. Forgets those that no later block may contain. */
  seal(parent: Entry<StakeState>, evidenceBlocks: number): StakeSeal {
    const { state, updates } = parent;
    this.all = this.all.filter(({ first }) => {
      return first.height > state.height - evidenceBlocks && isPunishable(state, first.voter);
    });
    const evidence = this.all.filter(({ first }) => first.height <= state.height);
    return { type: "stake", updates, evidence, absent: absentFrom(parent) };
  }
}
