/** Settings of every engine, their units, and what moving them up or down does. */

import type { NodeId } from "@quorate/kernel";

import type { Block } from "./block.ts";
import type { Validator } from "./seals.ts";
import type { Crypto, Signer } from "./crypto.ts";
import type { ConsensusState } from "./state.ts";

export interface ChainConfig {
  readonly crypto: Crypto;
  /** The key with which this node signs. Without one, the node only follows the chain. */
  readonly signer?: Signer;
  /** The first block. The same on every node. */
  readonly genesis: Block;
  /**
   * Where a new node begins instead, without the blocks before. Execution must have the state after this block. Take it from a
   * node that you trust, or verify it with `beginAt`.
   */
  readonly checkpoint?: ChainCheckpoint;
  /**
   * The nodes that receive each block and vote of this one, until the first `peers`: the other validators. A follower needs
   * none, but neighbours from `ChainGossip`.
   */
  readonly peers: readonly NodeId[];

  /**
   * A block is final for this node once so many follow it. Lower frees memory and gives clients an answer earlier; too
   * low, and nodes that were separated for that long keep different chains for ever. Not for proof of stake, where blocks
   * are final at once.
   */
  readonly finalityDepth: number;

  /** How far the timestamp of a block may be ahead of this node's clock. The block is ignored until then. */
  readonly maxAheadMs: number;

  /** How often a node sends its head to its peers: how long a lost message may go unnoticed. */
  readonly statusMs: number;
  /** How long a node may take to answer a request for blocks, before it is asked again. */
  readonly fetchMs: number;
  /** After this time another node is asked as well, if at most a batch is missing. Too low: blocks arrive twice. */
  readonly hedgeMs: number;
  /** Most blocks in one message, and most bytes of payload, unless a single block has more. */
  readonly batchBlocks: number;
  readonly batchBytes: number;

  /** A checkpoint is offered after this many records. */
  readonly checkpointRecords: number;
}

/** A final block, and the state of the engine after it. */
export interface ChainCheckpoint {
  readonly block: Block;
  readonly state: ConsensusState;
  /** The changes of validators by its payload. */
  readonly updates: readonly Validator[];
}

export const CHAIN_DEFAULTS: Omit<
  ChainConfig,
  "crypto" | "signer" | "genesis" | "checkpoint" | "peers"
> = {
  finalityDepth: 64,
  maxAheadMs: 15_000,
  statusMs: 1_000,
  fetchMs: 5_000,
  hedgeMs: 300,
  batchBlocks: 64,
  batchBytes: 1 << 20,
  checkpointRecords: 1_000,
};

/** @throws RangeError that names the setting which makes no sense. */
export function checkSettings(settings: object): void {
  for (const [name, value] of Object.entries(settings) as [string, unknown][]) {
    const least = name === "finalityDepth" ? 0 : 1;
    if (typeof value !== "number" || (Number.isSafeInteger(value) && value >= least)) continue;
    throw new RangeError(`blockchain.${name} is ${value} but must be an integer from ${least} on`);
  }
}
