/** Proofs that validators have voted twice, until a block contains them. */

import type { Validator, Equivocation } from "../seals.ts";
import type { Address } from "../crypto.ts";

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

  /** Proofs from the height `oldest` on and before `height`, against one of these validators. Forgets those that no later block may contain. */
  between(
    oldest: number,
    height: number,
    validators: readonly Validator[],
  ): readonly Equivocation[] {
    this.all = this.all.filter(({ first }) => {
      return first.height >= oldest && validators.some(({ address }) => address === first.voter);
    });
    return this.all.filter(({ first }) => first.height < height);
  }
}
