/** Messages, records, timers and notes of all engines, on one page. */

import type { NodeId } from "@quorate/kernel";

import type { Block, BlockId } from "./block.ts";
import type { Validator, Vote, VoteKind } from "./seals.ts";
import type { Address, Hash, Signature } from "./crypto.ts";
import type { ConsensusState } from "./state.ts";

export type Message =
  /** A new block of the sender. */
  | { readonly type: "block"; readonly block: Block }
  /** The head of the sender's chain. */
  | { readonly type: "status"; readonly head: BlockId }
  /** Asks for blocks of the receiver's chain, from this height. */
  | { readonly type: "fetch"; readonly from: number }
  /** Consecutive blocks of the sender's chain, and the height of its head. */
  | { readonly type: "blocks"; readonly blocks: readonly Block[]; readonly height: number }
  /** Proof of stake: a proposal of its sender. */
  | { readonly type: "proposal"; readonly proposal: Proposal }
  /** Votes for one height, of the sender and of others. */
  | { readonly type: "votes"; readonly height: number; readonly votes: readonly Vote[] };

/** A proposal in a round of one height. */
export interface Proposal {
  readonly height: number;
  readonly round: number;
  readonly block: Block;
  /** The earlier round in which the block had a quorum of prevotes, or -1. */
  readonly validRound: number;
  /** Of the proposer of this round, which may be another one than that of the block. */
  readonly signature: Signature;
}

export type Record =
  /** The first record: the block at which the log begins, and the state of the engine after it. */
  | ({ readonly type: "root"; readonly state: ConsensusState } & Executed)
  /** A valid block. Its parent is in an earlier record. */
  | ({ readonly type: "block" } & Executed)
  /** Execution keeps this block and all before it. */
  | { readonly type: "archived"; readonly hash: Hash }
  /** Proof of stake: this validator has voted, and votes in no other way in the same round. */
  | { readonly type: "vote"; readonly vote: Vote }
  /** This validator has locked a block, which had these prevotes. */
  | { readonly type: "lock"; readonly block: Block; readonly votes: readonly Vote[] }
  /** This validator has made a proposal, and makes no other one in the same round. */
  | { readonly type: "proposal"; readonly proposal: Proposal };

/** A valid block, and the changes of validators by its payload. */
interface Executed {
  readonly block: Block;
  readonly updates: readonly Validator[];
}

export type Timer =
  /** Sends the head to all peers, and to neighbours with another one. */
  | "status"
  /** The answer to `fetch` is late. */
  | "fetch"
  /** It is time for the next block. */
  | "propose"
  /** Proof of stake: the timeouts of a round, and the repetition of votes. */
  | "proposeTimeout"
  | `${VoteKind}Timeout`
  | "resend";

export type Note =
  | { readonly type: "proposed"; readonly height: number; readonly hash: Hash }
  /** The head has moved to another branch. `depth`: number of blocks that were removed. */
  | { readonly type: "reorganised"; readonly height: number; readonly depth: number }
  /** Execution has refused the payload of a block. */
  | { readonly type: "invalid"; readonly height: number; readonly hash: Hash }
  /** The chain of a peer contradicts a final block of this node: one of them must be replaced. */
  | { readonly type: "diverged"; readonly peer: NodeId }
  /** A peer has sent too many faulty messages or blocks, and is ignored for a time. */
  | { readonly type: "banned"; readonly peer: NodeId }
  /** Proof of stake: a height needs a further round. */
  | { readonly type: "round"; readonly height: number; readonly round: number }
  /** A validator has voted twice in one round. */
  | { readonly type: "equivocated"; readonly voter: Address };
