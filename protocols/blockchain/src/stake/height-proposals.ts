/** The proposals for one height, and whether the execution layer has accepted their blocks. */

import type { Block } from "../block.ts";
import type { Hash } from "../crypto.ts";
import type { Proposal } from "../messages.ts";

interface KnownProposal {
  readonly proposal: Proposal;
  readonly hash: Hash;
  readonly isOwn: boolean;
}

interface Candidate {
  readonly block: Block;
  /** Whether the execution layer has accepted the block; undefined until it has answered. */
  isValid: boolean | undefined;
  isAsked: boolean;
}

export class HeightProposals {
  private readonly byRound: Map<number, KnownProposal> = new Map();
  private readonly candidates: Map<Hash, Candidate> = new Map();
  /**
   * The rounds whose proposer has signed a block that breaks a rule. It gets no second try, as each check takes time.
   */
  private readonly refused: Set<number> = new Set();

  add(proposal: Proposal, hash: Hash, isOwn: boolean): void {
    this.byRound.set(proposal.round, { proposal, hash, isOwn });
    this.addBlock(hash, proposal.block);
  }

  addBlock(hash: Hash, block: Block): void {
    if (this.candidates.has(hash)) return;
    this.candidates.set(hash, { block, isValid: undefined, isAsked: false });
  }

  refuse(round: number): void {
    this.refused.add(round);
  }

  /** Forgets a block that took too long to validate, and refuses its rounds. A later round may propose it again. */
  abandon(hash: Hash): void {
    if (this.isValid(hash) !== undefined) return;
    this.candidates.delete(hash);
    for (const [round, known] of this.byRound) {
      if (known.hash !== hash) continue;
      this.byRound.delete(round);
      this.refuse(round);
    }
  }

  /** Whether the round's proposer has had its turn. */
  isTaken(round: number): boolean {
    return this.byRound.has(round) || this.refused.has(round);
  }

  of(round: number): KnownProposal | undefined {
    return this.byRound.get(round);
  }

  get own(): readonly Proposal[] {
    return [...this.byRound.values()].filter(({ isOwn }) => isOwn).map(({ proposal }) => proposal);
  }

  block(hash: Hash): Block | undefined {
    return this.candidates.get(hash)?.block;
  }

  /** Whether the execution layer has accepted a block; undefined until it has answered. */
  isValid(hash: Hash): boolean | undefined {
    return this.candidates.get(hash)?.isValid;
  }

  /** Records the execution layer's verdict on a block. */
  setValidity(hash: Hash, isValid: boolean): void {
    const candidate = this.candidates.get(hash);
    if (candidate !== undefined) candidate.isValid ??= isValid;
  }

  /**
   * Returns those of these blocks that the execution layer has not been asked to validate yet, and marks them as asked.
   */
  takeUnasked(hashes: readonly (Hash | undefined)[]): readonly (readonly [Hash, Block])[] {
    const unasked = [...this.candidates].filter(([hash, { isAsked }]) => !isAsked && hashes.includes(hash));
    for (const [, candidate] of unasked) candidate.isAsked = true;
    return unasked.map(([hash, { block }]) => [hash, block]);
  }

  /**
   * Drops the proposals of rounds before `round`. Keeps only the blocks of the remaining proposals and those listed in
   * `kept`.
   */
  forget(round: number, kept: readonly (Hash | undefined)[]): void {
    for (const each of this.byRound.keys()) if (each < round) this.byRound.delete(each);
    const hashes = new Set([...kept, ...Array.from(this.byRound.values(), ({ hash }) => hash)]);
    for (const hash of this.candidates.keys()) if (!hashes.has(hash)) this.candidates.delete(hash);
  }
}
