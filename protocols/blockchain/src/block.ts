/** Blocks, which are the same for all engines except for their seals. */

import type { Seal } from "./seals.ts";
import type { Hash, Address, Signature } from "./crypto.ts";

/** All that light clients need of a block. */
export interface Header {
  /** The hash of the block before; "" for the first block. */
  readonly parent: Hash;
  readonly height: number;
  /** Unix time in whole seconds, greater than the parent's. */
  readonly timestamp: number;
  /** Receives the fees. */
  readonly proposer: Address;
  readonly payloadHash: Hash;
  /** Hash of the engine's state before this block, so that a node or a light client can begin at any block. */
  readonly stateHash: Hash;
  /** What the rules of the engine need. Its `type` is that of the engine. */
  readonly seal: Seal;
  /** Signatures over the hash, which therefore does not cover them. */
  readonly proof: Proof;
}

export interface Block extends Header {
  readonly payload: Uint8Array;
}

export interface Proof {
  /** Proof of stake: the round in which the block was committed. */
  readonly round: number;
  /** Of the proposer, or of the validators that have committed the block. */
  readonly signatures: readonly Signed[];
}

export interface Signed {
  readonly signer: Address;
  readonly signature: Signature;
}

export interface BlockId {
  readonly hash: Hash;
  readonly height: number;
}

/** The first blocks with at most so many bytes of payload together, and at least one. */
export function firstBatch(blocks: readonly Block[], bytesMax: number): readonly Block[] {
  let bytes = 0;
  const end = blocks.findIndex(({ payload }, i) => {
    bytes += payload.length;
    return i > 0 && bytes > bytesMax;
  });
  return end < 0 ? blocks : blocks.slice(0, end);
}
