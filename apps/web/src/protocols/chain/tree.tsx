/** The tree of blocks: heights from left to right, and a row for each branch. */

import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import type { Point } from "../../stage/shapes.tsx";
import type { StageProps } from "../display.ts";
import { type Layout, layoutOf, type Placed } from "./layout.ts";
import { type ChainView, shortOf } from "./view.ts";
import type { ChainWords } from "./words.ts";

interface TreeProps extends Pick<StageProps, "width" | "height"> {
  readonly frame: Frame<ChainView>;
  readonly words: ChainWords;
}

/**
 * A block's size, and the minimum distances between columns and between rows, in pixels. `AXIS` below is the height of
 * the line of block heights.
 */
interface Sizes {
  readonly width: number;
  readonly height: number;
  readonly column: number;
  readonly row: number;
}

const SMALL: Sizes = { width: 77, height: 36, column: 86, row: 68 };
const LARGE: Sizes = { width: 88, height: 48, column: 104, row: 86 };
const AXIS = 24;

export function Tree({ frame, words, width, height }: TreeProps): ComponentChildren {
  const sizes = width >= 5 * LARGE.column ? LARGE : SMALL;
  const columns = Math.max(2, Math.floor(width / sizes.column));
  const rows = Math.max(2, Math.floor((height - AXIS) / sizes.row));
  const layout = layoutOf(frame, words.tagOf, { columns, rows });
  const rowHeight = Math.min(1.3 * sizes.row, (height - AXIS) / layout.rows);
  const x = (column: number): number => ((column + 0.5) * width) / columns;
  const at = ({ column, row }: Placed): Point => {
    return { x: x(column), y: (height + AXIS) / 2 + (row - (layout.rows - 1) / 2) * rowHeight };
  };
  const blocks = [...layout.blocks.values()];
  return (
    <svg width={width} height={height} class={sizes === LARGE ? "large" : ""} role="list" aria-label="Blocks">
      <g class="heights" aria-hidden="true">
        {layout.heights.map((each, i) => (
          <g key={each} transform={`translate(${x(i)} 0)`}>
            <line y1={AXIS} y2={height} />
            <text y="15">{i === 0 ? `height ${each}` : each}</text>
            {each > (layout.heights[i - 1] ?? each) + 1 && (
              <text x={-x(0)} y="15">
                ⋯
              </text>
            )}
          </g>
        ))}
        {layout.omitted > 0 && (
          <text x={width / 2} y={height - 2}>{`and ${layout.omitted} more on other branches`}</text>
        )}
      </g>
      {blocks.map((placed) => {
        const before = ancestorOf(placed, layout);
        if (before === undefined) return undefined;
        const isDirect = before.known === placed.known.parent;
        return (
          <path
            key={placed.known.hash}
            class={`edge ${placed.status}${isDirect ? "" : " skips"}`}
            d={edgeOf(at(before), at(placed), sizes, width / columns)}
          />
        );
      })}
      {blocks.map((placed) => (
        <Box key={placed.known.hash} {...{ frame, words, placed, sizes }} at={at(placed)} />
      ))}
    </svg>
  );
}

/** Returns the block's nearest ancestor that is shown in the picture. */
function ancestorOf({ known }: Placed, { blocks }: Layout): Placed | undefined {
  let before = known.parent;
  while (before !== undefined && !blocks.has(before)) before = before.parent;
  return before && blocks.get(before);
}

/**
 * Returns the SVG path from a parent block to its child. If their rows differ, the path bends right after the parent's
 * column.
 */
function edgeOf(from: Point, to: Point, { width }: Sizes, column: number): string {
  const [left, right] = [from.x + width / 2, from.x + column - width / 2];
  const bend = (left + right) / 2;
  return `M${left} ${from.y}C${bend} ${from.y} ${bend} ${to.y} ${right} ${to.y}H${to.x - width / 2}`;
}

interface BoxProps extends Pick<TreeProps, "frame" | "words"> {
  readonly placed: Placed;
  readonly sizes: Sizes;
  readonly at: Point;
}

function Box({ frame, words, placed, sizes, at }: BoxProps): ComponentChildren {
  const { known, status, heads } = placed;
  const { width, height } = sizes;
  const name = known.height === 0 ? "genesis" : `${known.block.proposer} · ${shortOf(known.hash)}`;
  const weight = words.weightOf(known, frame);
  const tag = words.tagOf(known, frame);
  const facts = [`Block ${known.height}`, name, weight, words.legend[status], tag?.text];
  if (heads.length > 0) facts.push(`head of ${heads.join(" ")}`);
  return (
    <g
      class={`block ${status}`}
      transform={`translate(${at.x} ${at.y})`}
      role="listitem"
      aria-label={facts.filter(Boolean).join(", ")}
    >
      <rect x={-width / 2} y={-height / 2} width={width} height={height} rx="6" />
      <text class="name" y={weight === "" ? "0.35em" : "-0.25em"}>
        {name}
      </text>
      <text y="1em">{weight}</text>
      {tag !== undefined && (
        <text class={`tag ${tag.tone}`} y={-height / 2 - 6}>
          {tag.text}
        </text>
      )}
      {heads.length > 0 && (
        <text class="heads" y={height / 2 + 14}>
          {heads.length > 3 ? `▲ ${heads.length} nodes` : `▲ ${heads.join(" ")}`}
        </text>
      )}
    </g>
  );
}
