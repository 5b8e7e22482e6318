/**
 * Draws all nodes in a grid. Each node's symbol shows what it knows about the event or fault that is spreading by
 * gossip. All nodes with the same symbol share one SVG path, which keeps a thousand nodes cheap to draw.
 */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

import type { Frame, FrameNode } from "../../play/frame.ts";
import type { StageProps } from "../display.ts";
import { type Mark, outlineOf } from "./marks.tsx";
import { beliefOf, type Topic, topicOf } from "./topic.ts";
import { type GossipView, recordOf, recordText } from "./view.ts";

interface FieldProps extends Pick<StageProps, "width" | "height" | "selected" | "onSelect"> {
  readonly frame: Frame<GossipView>;
}

interface Grid {
  readonly columns: number;
  readonly rows: number;
  /** The side of a cell in pixels. */
  readonly cell: number;
}

/** The margin around the grid in pixels. It leaves room for the highlight ring of a node at the edge. */
const MARGIN = 5;
/** The height in pixels of the caption below the grid. */
const CAPTION = 20;
/** The highlighted node's messages stay on screen for this long. */
const TRAIL_MS = 400;

export function Field(props: FieldProps): ComponentChildren {
  const { frame, selected, onSelect } = props;
  const { nodes } = frame;
  const grid = gridOf(nodes.length, props.width - 2 * MARGIN, props.height - 2 * MARGIN - CAPTION);
  const topic = topicOf(frame);
  const index = nodes.findIndex(({ id }) => id === (selected ?? topic.node));
  const ringed = nodes[index]!;
  const drawing = <Drawing {...props} grid={grid} ringed={index} />;
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = stepOf(event.key, grid, nodes.length);
    if (step === undefined) return;
    event.preventDefault();
    const next = selected === undefined ? index : index + step;
    const { id } = nodes[Math.min(Math.max(0, next), nodes.length - 1)]!;
    if (id !== selected) onSelect?.(id);
  };
  const caption = `${ringed.id} ${stateOf(ringed, topic)}`;
  if (onSelect === undefined) {
    return (
      <div class="field" style={{ width: props.width }}>
        {drawing}
        <p>{caption}</p>
      </div>
    );
  }
  // For screen readers the grid is a listbox with a single option, which represents the highlighted node. The arrow
  // keys move the highlight. The other nodes have no DOM elements.
  const option = `field-${ringed.id}`;
  return (
    <div
      class="field"
      style={{ width: props.width }}
      role="listbox"
      tabIndex={0}
      aria-label="Nodes: the arrow keys select one"
      aria-activedescendant={option}
      onKeyDown={onKeyDown}
    >
      {drawing}
      <p id={option} role="option" aria-selected={selected !== undefined}>
        {caption}
      </p>
    </div>
  );
}

/** Draws the grid as SVG, in coordinates whose unit is one cell. `ringed` is the index of the highlighted node. */
function Drawing(props: FieldProps & { readonly grid: Grid; readonly ringed: number }) {
  const { frame, grid, ringed, onSelect } = props;
  const { columns, rows, cell } = grid;
  const origin = MARGIN + cell / 2;
  const radius = Math.min(0.34, Math.round(900 / cell) / 100);
  return (
    <svg
      width={columns * cell + 2 * MARGIN}
      height={rows * cell + 2 * MARGIN}
      aria-hidden="true"
      onClick={(event) => {
        const node = frame.nodes[indexAt(event, grid)];
        if (node !== undefined) onSelect?.(node.id);
      }}
    >
      <g transform={`translate(${origin} ${origin}) scale(${cell})`}>
        <path class="trails" d={trailsOf(frame, frame.nodes[ringed]!.id, grid)} />
        {[...movesOf(frame, grid)].map(([mark, moves]) => {
          const outline = outlineOf(mark, radius);
          return <path key={mark} class={`mark ${mark}`} d={moves.join(outline) + outline} />;
        })}
        <circle class="ringed" transform={`translate(${placeOf(ringed, grid)})`} r={radius + 5 / cell} />
      </g>
    </svg>
  );
}

/**
 * Picks the grid with the largest cells that fits. A grid whose last row is full is preferred even if its cells are a
 * little smaller.
 */
function gridOf(count: number, width: number, height: number): Grid {
  let best = { columns: 1, rows: count, cell: 0, score: 0 };
  for (let columns = 1; columns <= count; columns++) {
    const rows = Math.ceil(count / columns);
    const cell = Math.min(width / columns, height / rows);
    const score = count % columns === 0 ? cell * 1.15 : cell;
    if (score > best.score) best = { columns, rows, cell, score };
  }
  return best;
}

/** The column and the row of a node. */
function placeOf(index: number, { columns }: Grid): string {
  return `${index % columns} ${Math.floor(index / columns)}`;
}

/** Returns the index of the node whose cell was clicked. */
function indexAt({ offsetX, offsetY }: MouseEvent, { columns, rows, cell }: Grid): number {
  const within = (pixels: number, count: number): number => {
    return Math.min(Math.max(0, Math.floor((pixels - MARGIN) / cell)), count - 1);
  };
  return within(offsetY, rows) * columns + within(offsetX, columns);
}

function stepOf(key: string, { columns }: Grid, count: number): number | undefined {
  const steps: Readonly<Record<string, number>> = {
    ArrowLeft: -1,
    ArrowRight: 1,
    ArrowUp: -columns,
    ArrowDown: columns,
    Home: -count,
    End: count,
  };
  return steps[key];
}

/** Groups the nodes by symbol. For each symbol it returns the SVG "move to" commands for its nodes' positions. */
function movesOf(frame: Frame<GossipView>, grid: Grid): ReadonlyMap<Mark, readonly string[]> {
  const topic = topicOf(frame);
  const moves = new Map<Mark, string[]>();
  for (const [i, { view, isPaused }] of frame.nodes.entries()) {
    const mark = view === undefined ? "down" : isPaused ? "paused" : beliefOf(view, topic);
    if (!moves.has(mark)) moves.set(mark, []);
    moves.get(mark)!.push(`M${placeOf(i, grid)}`);
  }
  return moves;
}

/**
 * Returns an SVG path with a line for each recent message from or to one node. Drawing every node's messages would
 * cover the grid.
 */
function trailsOf(frame: Frame<GossipView>, node: NodeId, grid: Grid): string {
  const own = frame.flights(frame.atMs - TRAIL_MS).filter(({ from, to }) => {
    return from === node || to === node;
  });
  const at = (id: NodeId): string => {
    const index = frame.nodes.findIndex((each) => each.id === id);
    return placeOf(index, grid);
  };
  return own.map(({ from, to }) => `M${at(from)}L${at(to)}`).join("");
}

function stateOf({ id, view, isPaused }: FrameNode<GossipView>, topic: Topic): string {
  if (view === undefined) return "is down";
  if (isPaused) return "is paused";
  if (topic.type === "event") {
    return beliefOf(view, topic) === "informed" ? "has the event" : "does not have the event";
  }
  const record = recordOf(view, topic.node);
  if (id === topic.node) return `runs, with incarnation ${record?.incarnation}`;
  return `lists ${recordText(topic.node, record)}`;
}
