/**
 * The interface between a consensus engine and execution, divided as in Ethereum's Engine API.
 *
 * An engine decides on the order of blocks. What a block does is in its `payload`, which the engine never reads: the
 * layer above, _execution_, builds payloads, executes them, and keeps the state. Every engine is a {@link Process} with
 * the vocabulary below, so execution does not depend on the engine:
 *
 * | the engine outputs | execution answers with | in the Engine API                          |
 * | ------------------ | ---------------------- | ------------------------------------------ |
 * | `build`            | `built`                | `forkchoiceUpdated` with payloadAttributes |
 * | `validate`         | `verdict`              | `newPayload`                               |
 * | `head`             | `archived`, later      | `forkchoiceUpdated`                        |
 * | `mine`             | `mined`                | –                                          |
 * | `read`             | `blocks`               | –                                          |
 *
 * Duties of execution:
 *
 * - It sends `clock` after each start, before anything else: processes have no time of day.
 * - It answers `build`, however long that takes, unless the chain has reached that height. One answer serves several
 *   requests with the same parent and offenders. The engine may discard the payload.
 * - It answers each `validate` once, in any order, unless it reports it as `late`. The verdict depends only on the
 *   block and its ancestors, and is the same on every node. A block that was valid stays valid, also if its state has
 *   been deleted since.
 * - It keeps the final blocks, and the state after the last of them, on stable storage, and then says so with
 *   `archived`. Only then does the engine forget them. Execution returns them on `read`, for other nodes that are
 *   behind.
 *
 * After a restart the engine begins at the last archived block, and sends `validate` for all later blocks again, in
 * order. The first `head` of a run names the block at which it begins, and the following ones lead on from there.
 */

import type { NodeId, Process, VocabularyOf } from "@quorate/kernel";

import type { ChainCheckpoint } from "./config.ts";
import type { Message, Note, Record, Timer } from "./messages.ts";
import type { Validator } from "./seals.ts";
import type { Hash, Address } from "./crypto.ts";
import type { Block, BlockId } from "./block.ts";

export type EngineOutput =
  /**
   * Asks the execution layer to build the payload for a block with these fields. `parent` is the current head, and the
   * payload must be valid in the state after it.
   */
  | {
      readonly type: "build";
      readonly parent: Hash;
      readonly height: number;
      readonly timestamp: number;
      readonly proposer: Address;
      /** Validators that have misbehaved, as the block proves; execution may burn their stake. */
      readonly offenders: readonly Address[];
    }
  /**
   * Asks the execution layer whether a block's payload is valid. The parent is either known to be valid, or is the
   * block from which the engine started.
   */
  | {
      readonly type: "validate";
      readonly hash: Hash;
      readonly block: Block;
      /** Validators whose misbehaviour the block proves; execution may burn their stake. */
      readonly offenders: readonly Address[];
      /** If set, execution should give up after this much processor time, and answer with `late`. */
      readonly limitMs?: number;
    }
  /**
   * Reports that the chain's head has moved to `head`. First undo the blocks in `removed`, which are listed newest
   * first. Then apply those in `added`, which are listed oldest first and have all been validated. This node will never
   * remove the blocks up to `finalized`.
   */
  | {
      readonly type: "head";
      readonly head: BlockId;
      readonly finalized: BlockId;
      readonly removed: readonly Hash[];
      readonly added: readonly Hash[];
    }
  /**
   * Proof of work: asks the execution layer to find a nonce that makes the header's work hash at most `target`. This
   * cancels the search for any earlier header.
   */
  | { readonly type: "mine"; readonly header: Hash; readonly target: bigint }
  /**
   * Asks for archived blocks to send to the node `to`, starting at height `from`, oldest first. The answer has at most
   * `count` blocks, and stops as soon as their total size exceeds `bytes`.
   */
  | {
      readonly type: "read";
      readonly to: NodeId;
      readonly from: number;
      readonly count: number;
      readonly bytes: number;
    };

export type EngineRequest =
  /** The time of day. Sent after each start, and whenever the clock of the host has been set. */
  | { readonly type: "clock"; readonly unixMs: number }
  /**
   * Replaces the list of nodes that receive each of this node's blocks and votes. After a restart, the configured list
   * applies again.
   */
  | { readonly type: "peers"; readonly peers: readonly NodeId[] }
  /**
   * Replaces the list of additional nodes to which new heads are announced. Pass the `neighbours` output of
   * `ChainGossip` here. The list is empty after a restart. A node without peers also asks its `contacts` for their
   * heads whenever its own is old.
   */
  | { readonly type: "neighbours"; readonly neighbours: readonly NodeId[]; readonly contacts?: readonly NodeId[] }
  /**
   * Stops or resumes signing. A node that abstains follows the chain, but proposes no block and casts no vote. Use it
   * for a validator that has lost its log, because it no longer knows what it has signed. Send it before `clock`, and
   * again after each restart.
   */
  | { readonly type: "abstain"; readonly isAbstaining: boolean }
  /**
   * Makes a node that has no blocks yet continue from a final block, without the blocks before it. Execution must have
   * the state after that block. `blocks` are the blocks after it whose proofs the caller has verified, oldest first.
   * Send it before `clock`. A node that already has blocks refuses.
   */
  | { readonly type: "skip"; readonly checkpoint: ChainCheckpoint; readonly blocks?: readonly Block[] }
  /** The answer to `build`, with its `parent` and `timestamp`. */
  | { readonly type: "built"; readonly parent: Hash; readonly timestamp: number; readonly payload: Uint8Array }
  /**
   * The answer to `validate`. Under proof of stake, `updates` lists the new voting power of each validator that the
   * payload changes; 0 removes a validator. The changes take effect two blocks later, and only for accounts that the
   * validators have admitted (see `vote`).
   */
  | {
      readonly type: "verdict";
      readonly hash: Hash;
      readonly isValid: boolean;
      readonly updates?: readonly Validator[];
    }
  /**
   * The answer to a `validate` whose `limitMs` was not enough. The block may still be valid, and be asked for again.
   */
  | { readonly type: "late"; readonly hash: Hash }
  /** Tells the engine that execution has stored all final blocks up to this height, so the engine may forget them. */
  | { readonly type: "archived"; readonly height: number }
  /** The answer to `read`. It may have fewer blocks than requested if some are missing from the archive. */
  | { readonly type: "blocks"; readonly to: NodeId; readonly blocks: readonly Block[] }
  /** The answer to `mine`. */
  | { readonly type: "mined"; readonly header: Hash; readonly nonce: number }
  /**
   * Proof of work: tells the engine that there are new transactions, so that it continues mining with a new payload.
   */
  | { readonly type: "propose" }
  /**
   * Tells the engine that there are transactions for the block of this height, so that it does not wait out
   * `emptyPeriodMs`. The request is ignored unless that block is the next one, so repeat it after each `head`.
   */
  | { readonly type: "wanted"; readonly height: number }
  /**
   * Makes this validator vote to add or remove the candidate. It keeps voting until the change has happened or the node
   * restarts. Proof of work refuses the request.
   */
  | { readonly type: "vote"; readonly candidate: Address; readonly authorize: boolean };

/** `refused`: the node has no key, is not a signer, or may not propose yet. */
export type EngineResponse = "done" | "refused";

export type EngineVocabulary = VocabularyOf<{
  Message: Message;
  Timer: Timer;
  Record: Record;
  Request: EngineRequest;
  Response: EngineResponse;
  Output: EngineOutput;
  Note: Note;
}>;

/**
 * A node that runs any of the consensus engines. The fields are meant for status pages; to follow changes, listen to
 * the outputs.
 */
export interface Engine extends Process<EngineVocabulary> {
  readonly head: BlockId;
  readonly finalized: BlockId;
  /**
   * Describes the last time that this node fell more than one batch of blocks behind a peer, if it ever did. `from` was
   * this node's height then. `to` is the last block that it has fetched and verified since, and never a height that a
   * peer merely claims.
   */
  readonly catchUp: { readonly from: number; readonly to: number } | undefined;
  /** The validators that may propose and vote on the next block. Empty for proof of work. */
  readonly validators: readonly Validator[];
}
