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
 * - It answers `build`, however long that takes, unless the chain has reached that height. One answer serves several requests
 *   with the same parent and offenders. The engine may discard the payload.
 * - It answers each `validate` once, in any order. The verdict depends only on the block and its ancestors, and is the
 *   same on every node. A block that was valid stays valid, also if its state has been deleted since.
 * - It keeps the final blocks, and the state after the last of them, on stable storage, and then says so with `archived`.
 *   Only then does the engine forget them. Execution returns them on `read`, for other nodes that are behind.
 *
 * After a restart the engine begins at the last archived block, and sends `validate` for all later blocks again, in order.
 * The first `head` of a run names the block at which it begins, and the following ones lead on from there.
 */

import type { NodeId, Process, VocabularyOf } from "@quorate/kernel";

import type { Message, Note, Record, Timer } from "./messages.ts";
import type { Validator } from "./seals.ts";
import type { Hash, Address } from "./crypto.ts";
import type { Block, BlockId } from "./block.ts";

export type EngineOutput =
  /** Asks for a payload of a block with these fields, on the state after `parent`, which is the head. */
  | {
      readonly type: "build";
      readonly parent: Hash;
      readonly height: number;
      readonly timestamp: number;
      readonly proposer: Address;
      /** Validators that have misbehaved, as the block proves; execution may burn their stake. */
      readonly offenders: readonly Address[];
    }
  /** Asks whether the payload is valid. The parent is valid, or is the block at which this run began. */
  | {
      readonly type: "validate";
      readonly hash: Hash;
      readonly block: Block;
      /** As in `build`. */
      readonly offenders: readonly Address[];
    }
  /**
   * The head is now `head`: the chain has lost the blocks `removed`, the newest first, and then gained `added`, the oldest
   * first. All of `added` were valid. Blocks up to `finalized` are never removed by this node.
   */
  | {
      readonly type: "head";
      readonly head: BlockId;
      readonly finalized: BlockId;
      readonly removed: readonly Hash[];
      readonly added: readonly Hash[];
    }
  /**
   * Proof of work: asks for a nonce such that the work function of the header and the nonce is at most `target`. A search
   * for an earlier header ends.
   */
  | { readonly type: "mine"; readonly header: Hash; readonly target: bigint }
  /**
   * Asks for archived blocks of the heights `from`, `from + 1`, … for another node: at most `count`, the oldest first, and
   * none after the first ones with more than `bytes` together.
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
  /** The nodes that receive each block and vote of this one, from now on. After a start, those of the configuration. */
  | { readonly type: "peers"; readonly peers: readonly NodeId[] }
  /** Further nodes to which new heads are announced, from now on: the output of `ChainGossip`. After a start, none. */
  | { readonly type: "neighbours"; readonly neighbours: readonly NodeId[] }
  /** The answer to `build`, with its `parent` and `timestamp`. */
  | {
      readonly type: "built";
      readonly parent: Hash;
      readonly timestamp: number;
      readonly payload: Uint8Array;
    }
  /**
   * The answer to `validate`. `updates`, for proof of stake: new powers of validators, as this payload changes them; 0 removes one.
   * They count from the second block after it.
   */
  | {
      readonly type: "verdict";
      readonly hash: Hash;
      readonly isValid: boolean;
      readonly updates?: readonly Validator[];
    }
  /** Execution keeps all final blocks up to this height. */
  | { readonly type: "archived"; readonly height: number }
  /** The answer to `read`: fewer blocks, if some are missing. */
  | { readonly type: "blocks"; readonly to: NodeId; readonly blocks: readonly Block[] }
  /** The answer to `mine`. */
  | { readonly type: "mined"; readonly header: Hash; readonly nonce: number }
  /** Proof of work: the search continues with a new payload, since there are new transactions. */
  | { readonly type: "propose" }
  /** Proof of authority: this signer votes to add or remove another one, until that has happened or the node restarts. */
  | { readonly type: "vote"; readonly candidate: Address; readonly authorize: boolean };

/** `refused`: the node has no key, is no signer, or may not propose yet. */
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

/** A node of any engine. The fields are for status pages; changes are output. */
export interface Engine extends Process<EngineVocabulary> {
  readonly head: BlockId;
  readonly finalized: BlockId;
  /** The last time that this node lacked more than one batch of blocks: the heights of its own head then, and of the peer's. */
  readonly catchUp: { readonly from: number; readonly to: number } | undefined;
  /** Those that may propose and vote on the next block. Empty for proof of work. */
  readonly validators: readonly Validator[];
}
