/** Settings of proof of stake, their units, and what moving them up or down does. */

import { CHAIN_DEFAULTS, type ChainConfig } from "../config.ts";

export interface StakeConfig extends ChainConfig {
  /** Least time between two blocks, in seconds. */
  readonly periodS: number;
  /** How long validators wait for a proposal in the first round, besides the time for its execution. Too low: rounds end without a block. */
  readonly proposeMs: number;
  /** How long they wait for further votes once two thirds have voted differently. */
  readonly voteMs: number;
  /** By how much both times grow with each round, so that at last they suffice. */
  readonly growthMs: number;
  /** How often votes are repeated. */
  readonly resendMs: number;
  /** For how many blocks a validator can be punished. Its stake must stay locked for longer. The same on every node. */
  readonly evidenceBlocks: number;
  /** A validator without a vote in so many blocks in a row is jailed. The same on every node. */
  readonly downtimeBlocks: number;
}

export const STAKE_DEFAULTS: Omit<
  StakeConfig,
  "crypto" | "signer" | "genesis" | "checkpoint" | "peers"
> = {
  ...CHAIN_DEFAULTS,
  finalityDepth: 0,
  periodS: 1,
  proposeMs: 3_000,
  voteMs: 1_000,
  growthMs: 500,
  resendMs: 1_000,
  evidenceBlocks: 100_000,
  downtimeBlocks: 1_000,
};
