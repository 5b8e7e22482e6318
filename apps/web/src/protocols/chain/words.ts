/** What differs between the engines in the picture. */

import type { Frame, FrameNode } from "../../play/frame.ts";
import type { KnownBlock } from "./history.ts";
import type { ChainView } from "./view.ts";

/** A label above a block. A notable block stays in the picture for longer. */
export interface Tag {
  readonly text: string;
  readonly tone: "plain" | "good" | "bad";
}

/** `open`: on the chain of a node, or proposed for it. `stale`: on the chain of none. */
export type Standing = "final" | "open" | "stale";

export interface ChainWords {
  /** What a node does to add a block. */
  readonly proposes: string;
  readonly legend: Readonly<Record<Standing, string>>;
  /** What counts for a block: work, weight or votes. */
  weightOf(known: KnownBlock, frame: Frame<ChainView>): string;
  tagOf(this: void, known: KnownBlock, frame: Frame<ChainView>): Tag | undefined;
  /** Of a node that runs. */
  roleOf(node: FrameNode<ChainView>, frame: Frame<ChainView>): string;
}
