/** The labels in the blockchain picture that differ from one consensus engine to another. */

import type { Frame, FrameNode } from "../../play/frame.ts";
import type { KnownBlock } from "./history.ts";
import type { ChainView } from "./view.ts";

/**
 * A label above a block. A tone other than `plain` makes the block notable, which keeps it in the picture for longer.
 */
export interface Tag {
  readonly text: string;
  readonly tone: "plain" | "good" | "bad";
}

/**
 * A block's status. An `open` block is on some node's chain or proposed for it, but is not final. A `stale` block is on
 * no node's chain.
 */
export type BlockStatus = "final" | "open" | "stale";

export interface ChainWords {
  /** The verb for adding a block, such as "mines" or "signs". */
  readonly proposes: string;
  readonly legend: Readonly<Record<BlockStatus, string>>;
  /** Describes how much support a block has: its work, its weight or its votes. */
  weightOf(known: KnownBlock, frame: Frame<ChainView>): string;
  tagOf(this: void, known: KnownBlock, frame: Frame<ChainView>): Tag | undefined;
  /** Names the role of a running node, such as "miner" or "validator". */
  roleOf(node: FrameNode<ChainView>, frame: Frame<ChainView>): string;
}
