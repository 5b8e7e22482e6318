/**
 * A light client stores no blocks and trusts no node. It starts from the genesis validators, and verifies headers and
 * Merkle proofs.
 */

import {
  type Block,
  hashOf,
  STAKE_DEFAULTS,
  StakeRules,
  type StakeState,
  type Verified,
  verifyNext,
} from "@quorate/blockchain";

import { faultOf, type HistoryProof, type Roots } from "./custody.ts";
import { crypto } from "./identity.ts";
import { GENESIS, rootsIn } from "./network.ts";

export class LightClient {
  private readonly rules = new StakeRules({ ...STAKE_DEFAULTS, crypto, chain: hashOf(crypto, GENESIS) });
  private last: Verified<StakeState> = {
    hash: hashOf(crypto, GENESIS),
    header: GENESIS,
    state: this.rules.initial(GENESIS),
  };
  private roots: Roots | undefined;

  /** The height of the last verified header. */
  get height(): number {
    return this.last.header.height;
  }

  /**
   * Verifies the blocks that follow the last verified one. Returns the rule that a block breaks, or undefined if all
   * are valid.
   */
  follow(blocks: readonly Block[]): string | undefined {
    for (const { payload, ...header } of blocks) {
      const next = verifyNext(this.rules, crypto, this.last, header);
      if (typeof next === "string") return next;
      const roots = rootsIn(header, payload);
      if (roots === undefined) return "the payload is not that of the header";
      this.last = next;
      this.roots = roots;
    }
    return undefined;
  }

  /**
   * Verifies a proof of an item's history against the last verified block. Returns what is wrong, or undefined if the
   * proof is valid.
   */
  faultOf(item: string, proof: HistoryProof): string | undefined {
    return this.roots === undefined ? "there is no block yet" : faultOf(this.roots, item, proof);
  }
}
