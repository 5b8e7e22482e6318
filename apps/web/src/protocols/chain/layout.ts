/** Chooses which part of the block tree fits into the picture, and gives each shown block a column and a row. */

import type { Frame } from "../../play/frame.ts";
import { blocksOf, chainOf, type KnownBlock } from "./history.ts";
import type { ChainView } from "./view.ts";
import type { ChainWords, BlockStatus } from "./words.ts";

export interface Placed {
  readonly known: KnownBlock;
  readonly column: number;
  readonly row: number;
  readonly status: BlockStatus;
  /** The running nodes whose chain ends in this block. */
  readonly heads: readonly string[];
}

export interface Layout {
  /**
   * The block height that each column shows. When space is short, uneventful heights are left out first: those that
   * have no fork, no chain head and no highlighted block.
   */
  readonly heights: readonly number[];
  readonly rows: number;
  readonly blocks: ReadonlyMap<KnownBlock, Placed>;
  /** Number of blocks that belong in the shown columns, but were left out because the picture has too few rows. */
  readonly omitted: number;
}

/** A block with a highlighted label stays in the picture until the chain has grown by this many blocks. */
const NOTABLE = 16;

export function layoutOf(
  frame: Frame<ChainView>,
  tagOf: ChainWords["tagOf"],
  room: { readonly columns: number; readonly rows: number },
): Layout {
  const all = blocksOf(frame);
  const top = all.reduce((most, { height }) => Math.max(most, height), 0);
  const up = frame.nodes.filter(({ view }) => view !== undefined);
  const chains = [...new Set(up.map(({ view }) => view!.head))].map((head) => chainOf(frame, head));
  const heads = chains.map(([head]) => head!);
  const live = new Set(chains.flat());
  const notable = all.filter((known) => {
    return known.height > top - NOTABLE && (tagOf(known, frame)?.tone ?? "plain") !== "plain";
  });
  const finals = all.filter(({ height, finalMs }) => height > 0 && finalMs <= frame.atMs);
  const wanted = [
    top,
    ...[...heads, ...notable.toReversed()].map(({ height }) => height),
    // Next in priority are the last block that all chains share, the first height at which they differ, and the last
    // final block.
    ...forkOf(chains),
    ...notable.map(({ height }) => height - 1),
    ...finals.slice(-1).map(({ height }) => height),
    ...Array.from({ length: Math.min(top, room.columns) }, (_, i) => top - 1 - i),
  ];
  const heights = firstOf(wanted, room.columns);
  const shown = all.filter(({ height }) => heights.includes(height));
  const ranked = [...heads, ...notable, ...live, ...shown.toReversed()];
  const rows = firstOf(
    ranked.filter(({ height }) => heights.includes(height)).map(({ row }) => row),
    room.rows,
  );
  const highest = Math.max(0, ...heads.map(({ height }) => height));
  const blocks = new Map<KnownBlock, Placed>();
  for (const known of shown.filter(({ row }) => rows.includes(row))) {
    const isOpen = live.has(known) || known.height > highest;
    blocks.set(known, {
      known,
      column: heights.indexOf(known.height),
      row: rows.indexOf(known.row),
      status: known.finalMs <= frame.atMs ? "final" : isOpen ? "open" : "stale",
      heads: up.filter(({ view }) => view!.head === known.hash).map(({ id }) => id),
    });
  }
  return { heights, rows: rows.length, blocks, omitted: shown.length - blocks.size };
}

/** Takes the first `count` distinct numbers, and returns them in ascending order. */
function firstOf(numbers: readonly number[], count: number): readonly number[] {
  return [...new Set(numbers)].slice(0, count).toSorted((a, b) => a - b);
}

/**
 * Returns the heights just before and just after the first fork among the chains. The result is empty if every chain is
 * a prefix of the longest.
 */
export function forkOf(chains: readonly (readonly KnownBlock[])[]): readonly number[] {
  const longest = Math.max(0, ...chains.map(({ length }) => length));
  for (let height = 1; height < longest; height++) {
    const blocks = new Set(chains.flatMap((chain) => chain.at(-1 - height) ?? []));
    if (blocks.size > 1) return [height - 1, height];
  }
  return [];
}
