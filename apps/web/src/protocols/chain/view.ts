/** What the page shows of a node of a blockchain. */

import type { BlockId, Engine, Hash, ObservedChain } from "@quorate/blockchain";

import type { Frame, FrameNode } from "../../play/frame.ts";
import type { Item } from "../../stage/index-table.tsx";

/** The node of the lab: an engine with a minimal execution layer. */
export interface ChainProcess {
  readonly engine: Engine & ObservedChain;
}

export interface ChainView {
  readonly head: BlockId;
  /** Height of the last final block. */
  readonly final: number;
  /** The height of the head. */
  readonly lastIndex: number;
  /** The latest blocks of the chain: the proposer, and the beginning of the hash. */
  readonly items: readonly (Item & { readonly hash: Hash })[];
}

/** More blocks than the page shows. */
const BLOCKS = 12;
const HASH_LENGTH = 2;

/** Returns `before` if nothing has changed. */
export function viewOf({ engine }: ChainProcess, before: ChainView | undefined): ChainView {
  const { head, finalized, tree } = engine;
  if (before?.head.hash === head.hash && before.final === finalized.height) return before;
  const blocks = tree.chain(Math.max(1, head.height - BLOCKS));
  const items = blocks.map(({ hash, block: { height, proposer } }) => {
    return { index: height, text: proposer, sub: hash.slice(0, HASH_LENGTH), hash };
  });
  // The engine forgets final blocks.
  const oldest = items[0]?.index ?? 0;
  const older = before?.items.filter(({ index }) => index < oldest) ?? [];
  return {
    head,
    final: finalized.height,
    lastIndex: head.height,
    items: [...older, ...items].slice(-BLOCKS),
  };
}

/** Groups of running nodes with different blocks at the same height. */
export function branchesOf({ running }: Frame<ChainView>): readonly FrameNode<ChainView>[][] {
  const branches: FrameNode<ChainView>[][] = [];
  for (const node of running) {
    const same = branches.find(([first]) => !isForked(first!.view!, node.view!));
    if (same === undefined) branches.push([node]);
    else same.push(node);
  }
  return branches;
}

function isForked(a: ChainView, b: ChainView): boolean {
  const height = Math.min(a.lastIndex, b.lastIndex);
  const at = ({ items }: ChainView): Hash | undefined => {
    return items.find(({ index }) => index === height)?.hash;
  };
  const [one, other] = [at(a), at(b)];
  return one !== undefined && other !== undefined && one !== other;
}
