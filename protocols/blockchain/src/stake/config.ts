/** The settings of proof of stake, with their units and the effect of changing them. */

import { CHAIN_DEFAULTS, type ChainConfig } from "../config.ts";
import type { Transition } from "./transitions.ts";

export interface StakeConfig extends ChainConfig {
  /**
   * Whether voting power comes from stakes. If false, the validators' votes alone change the validator set, and a new
   * validator gets the power 1: payloads have no say, and nobody is jailed or slashed. Must be the same on every node.
   */
  readonly hasStakes: boolean;
  /**
   * Length of an epoch in blocks. The block that ends an epoch discards the open votes on validators. Must be the same
   * on every node.
   */
  readonly epochBlocks: number;
  /** Least time between two blocks. It must be a multiple of 1000, because timestamps count seconds. */
  readonly periodMs: number;
  /**
   * How long validators wait for a proposal in the first round (Tendermint's timeoutPropose), not counting the time to
   * execute it. If it is too low, rounds end without a block.
   */
  readonly proposeMs: number;
  /**
   * How long validators wait for more votes once over two thirds have voted without agreeing (Tendermint's
   * timeoutPrevote and timeoutPrecommit).
   */
  readonly voteMs: number;
  /**
   * Added to `proposeMs` and `voteMs` in each further round, so that the timeouts eventually exceed the network's
   * delay.
   */
  readonly growthMs: number;
  /**
   * The size of the largest block that may be proposed, with its header. It bounds the memory that a faulty proposer
   * can take up. Must be the same on every node, and execution must build smaller payloads.
   */
  readonly proposalBytes: number;
  /** Interval at which votes are retransmitted. */
  readonly resendMs: number;
  /**
   * For how many blocks after a double vote a validator can still be punished (slashed). Its stake must stay locked for
   * longer than that. Must be the same on every node.
   */
  readonly evidenceBlocks: number;
  /**
   * A validator that misses this many blocks in a row is jailed: it is removed from the validator set. Must be the same
   * on every node.
   */
  readonly downtimeBlocks: number;
  /**
   * Changes of the periods, `proposeMs` or the validators from given heights on, lowest first. Must be the same on
   * every node. One may be added at a restart, but only for a height at which no node has a block yet.
   */
  readonly transitions: readonly Transition[];
}

export const STAKE_DEFAULTS: Omit<StakeConfig, "crypto" | "signer" | "genesis" | "checkpoint" | "peers"> = {
  ...CHAIN_DEFAULTS,
  finalityDepth: 0,
  hasStakes: true,
  epochBlocks: 30_000,
  periodMs: 1000,
  proposeMs: 3_000,
  voteMs: 1_000,
  growthMs: 500,
  proposalBytes: 10 << 20,
  resendMs: 1_000,
  evidenceBlocks: 100_000,
  downtimeBlocks: 1_000,
  transitions: [],
};
