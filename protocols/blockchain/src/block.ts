/** The block format. All consensus engines share it; only the `seal` field differs between them. */

import type { Seal } from "./seals.ts";
import type { Hash, Address, Signature } from "./crypto.ts";

/** A block without its payload. Light clients need only the headers. */
export interface Header {
  /** The hash of the block before; "" for the first block. */
  readonly parent: Hash;
  readonly height: number;
  /** Unix time in whole seconds, greater than the parent's. */
  readonly timestamp: number;
  /** The address of the node that proposed the block. It receives the block's fees. */
  readonly proposer: Address;
  readonly payloadHash: Hash;
  /**
   * Hash of the consensus engine's state before this block. It lets a node or light client check a state that it got
   * from someone else, and so start verifying at any block.
   */
  readonly stateHash: Hash;
  /** The engine-specific fields that the consensus rules check. The seal's `type` names the engine. */
  readonly seal: Seal;
  /** Signatures over the block's hash. They are made after hashing, so the hash leaves this field out. */
  readonly proof: Proof;
}

export interface Block extends Header {
  readonly payload: Uint8Array;
}

export interface Proof {
  /** Proof of stake: the round in which the block was committed. */
  readonly round: number;
  /** The proposer's signature. Under proof of stake, the signatures of the validators that committed the block. */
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

/** Returns the longest prefix of `blocks` whose payloads fit into `bytesMax`, but at least the first block. */
export function firstBatch(blocks: readonly Block[], bytesMax: number): readonly Block[] {
  let bytes = 0;
  const end = blocks.findIndex(({ payload }, i) => {
    bytes += payload.length;
    return i > 0 && bytes > bytesMax;
  });
  return end < 0 ? blocks : blocks.slice(0, end);
}
