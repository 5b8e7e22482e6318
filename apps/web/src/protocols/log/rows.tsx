/**
 * Draws a replicated log with one row for each node. A row has the node's registers (such as its promised ballot) and
 * its latest entries, aligned so that each column is one log position. Messages travel along arcs to the left of the
 * nodes.
 */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

import type { Frame, FrameNode } from "../../play/frame.ts";
import type { NodeState } from "../../play/recording.ts";
import { buttonOf } from "../../stage/node-button.tsx";
import type { Display, StageProps } from "../display.ts";
import { Arcs } from "./arcs.tsx";
import { type Layout, layoutOf } from "./layout.ts";
import { tintOf } from "./tint.ts";
import type { LogView } from "./view.ts";

/** The label and colour of a ballot, an epoch or a zxid. */
interface Tag {
  readonly text: string;
  readonly tint: number;
}

type Stage = "volatile" | "durable" | "decided";

/** What a protocol shows in the rows, and its own terms for it. */
export interface RowsOf<V> {
  readonly label: string;
  /** Returns the column heading for a log index. */
  column(index: number): string;
  /**
   * The per-node values shown before the log entries. Each heading must have two words, because it is drawn on two
   * lines.
   */
  readonly registers: readonly { readonly heading: string; of(view: V): Tag }[];
  /** Returns the tag of the entry at `view.items[place]`. */
  tagAt(view: V, place: number): Tag;
  readonly stages: Readonly<Record<Stage, string>>;
}

interface RowsProps<V> extends StageProps {
  readonly of: RowsOf<V>;
  /** What to draw in the strip above the nodes' rows, such as the list of ballots in Paxos. */
  readonly children: ComponentChildren;
}

/** The combined height in pixels of the strip above the rows and the legend below them. */
const AROUND = 72;

export function Rows<V extends LogView>(props: RowsProps<V>): ComponentChildren {
  const { of, width, height, children } = props;
  const frame = props.frame as Frame<V>; // Safe: the page passes only this display's frames.
  const states = frame.nodes.map((node) => lastRunning(frame, node));
  const lengths = states.flatMap((state) => state?.view!.items.map(({ text }) => text.length) ?? []);
  const layout = layoutOf(width, height - AROUND, {
    rows: states.length,
    registers: of.registers.length,
    characters: Math.max(0, ...lengths),
  });
  const last = Math.max(layout.columns, ...states.map((state) => state?.view!.lastIndex ?? 0));
  const first = last - layout.columns + 1;
  return (
    <div class="rows">
      {children}
      <svg viewBox={`0 0 ${layout.width} ${layout.height}`} role="group" aria-label={of.label}>
        <g class="headings" aria-hidden="true">
          {of.registers.flatMap(({ heading }, i) =>
            heading.split(" ").map((word, line) => (
              <text key={`${heading} ${word}`} x={layout.registerX(i) + layout.registerWidth / 2} y={11 + 12 * line}>
                {word}
              </text>
            )),
          )}
          {Array.from({ length: layout.columns }, (_, i) => (
            <text key={i} x={layout.cellX(i) + layout.cellWidth / 2} y={23}>
              {of.column(first + i)}
            </text>
          ))}
        </g>
        {frame.nodes.map((node, row) => (
          <g key={node.id} transform={`translate(0 ${layout.rowY(row)})`}>
            <Node {...props} node={node} layout={layout} />
            {states[row] && <Contents of={of} node={node} state={states[row]} first={first} layout={layout} />}
          </g>
        ))}
        <Arcs {...props} layout={layout} />
      </svg>
      <p class="key stages">
        {Object.entries(of.stages).map(([stage, text]) => (
          <span key={stage} class={stage}>
            {text}
          </span>
        ))}
      </p>
    </div>
  );
}

/** Returns a node's current state or, if it is down, its last state before the crash. */
function lastRunning<V>(frame: Frame<V>, node: FrameNode<V>): NodeState<V> | undefined {
  if (node.view !== undefined) return node;
  return frame.statesOf(node.id, 0).findLast(({ value }) => value.view !== undefined)?.value;
}

interface NodeProps {
  readonly node: FrameNode<unknown>;
  readonly frame: Frame;
  readonly display: Display;
  readonly layout: Layout;
  readonly selected?: NodeId | undefined;
  readonly onSelect?: StageProps["onSelect"];
}

function Node({ node, frame, display, layout, selected, onSelect }: NodeProps): ComponentChildren {
  const { id, view, isPaused, isStalled, timer } = node;
  const { nodeX: x, nodeWidth: width, boxHeight: height, hasTwoLines } = layout;
  const face = view === undefined || isPaused ? undefined : display.face!(view);
  const role = isPaused ? "paused" : (face?.role ?? "down");
  const leftMs = face === undefined || timer === undefined ? 0 : timer.dueMs - frame.atMs;
  const left = Math.min(1, leftMs / display.timer!.maxMs);
  const shown = isStalled && face !== undefined ? "disk stalled" : role;
  return (
    <g
      class={`member ${face?.tone ?? "halted"}`}
      data-node={id}
      {...(onSelect && buttonOf(id, id === selected, onSelect))}
    >
      <rect x={x} y={-height / 2} width={width} height={height} rx={Math.min(10, height / 2)} />
      <text x={x + width / 2} y={hasTwoLines ? -3 : 4}>
        <tspan class="name">{`${id} `}</tspan>
        {hasTwoLines ? (
          <tspan x={x + width / 2} dy={14}>
            {shown}
          </tspan>
        ) : (
          <tspan>{shown}</tspan>
        )}
      </text>
      {left > 0 && (
        <path class="countdown" d={`M${x + 8} ${height / 2 + 3}h${(width - 16) * left}`}>
          <title>{`${display.timer!.text}: expires in ${Math.round(leftMs)} ms`}</title>
        </path>
      )}
    </g>
  );
}

interface ContentsProps<V> {
  readonly of: RowsOf<V>;
  readonly node: FrameNode<V>;
  readonly state: NodeState<V>;
  /** The log index that the first column shows. */
  readonly first: number;
  readonly layout: Layout;
}

function Contents<V extends LogView>(props: ContentsProps<V>): ComponentChildren {
  const { of, node, state, first, layout } = props;
  const { boxHeight: height, registerWidth, cellWidth } = layout;
  const view = state.view!;
  const isDown = node.view === undefined;
  const registers = of.registers.map((each) => ({ heading: each.heading, ...each.of(view) }));
  const cells = view.items.flatMap(({ index, text }, place) => {
    const stored = index >= state.unsyncedFrom ? "volatile" : "durable";
    const stage: Stage = index <= view.commitIndex ? "decided" : stored;
    return index < first ? [] : [{ index, text, stage, tag: of.tagAt(view, place) }];
  });
  const label = [
    isDown ? `${node.id} before its crash` : node.id,
    ...registers.map(({ heading, text }) => `${heading} ${text}`),
    ...cells.map(({ index, text, tag, stage }) => {
      return `${of.column(index)}: ${text}, ${tag.text}, ${of.stages[stage]}`;
    }),
  ];
  return (
    <g class={isDown ? "crashed" : undefined} role="img" aria-label={label.join("; ")}>
      {registers.map(({ heading, text, tint }, i) => (
        <g key={heading} class={`register ${tintOf(tint)}`} transform={`translate(${layout.registerX(i)})`}>
          <rect y={-11} width={registerWidth} height={22} rx={11} />
          <text x={registerWidth / 2} y={4.5}>
            {text}
          </text>
        </g>
      ))}
      {Array.from({ length: layout.columns }, (_, i) => (
        <rect key={i} class="vacant" x={layout.cellX(i)} y={-height / 2} width={cellWidth} height={height} rx={5} />
      ))}
      {cells.map((cell) => (
        <Cell key={`cell ${cell.index}`} {...cell} x={layout.cellX(cell.index - first)} layout={layout} />
      ))}
    </g>
  );
}

interface CellProps {
  readonly text: string;
  readonly tag: Tag;
  readonly stage: Stage;
  readonly x: number;
  readonly layout: Layout;
}

function Cell({ text, tag, stage, x, layout }: CellProps): ComponentChildren {
  const { boxHeight: height, cellWidth: width, hasTwoLines } = layout;
  return (
    <g class={`cell ${stage} ${tintOf(tag.tint)}`} transform={`translate(${x})`}>
      <title>{`${text}, ${tag.text}`}</title>
      <rect y={-height / 2} width={width} height={height} rx={5} />
      {hasTwoLines && (
        <text class="value" x={width / 2} y={-3}>
          {text}
        </text>
      )}
      <text x={width / 2} y={hasTwoLines ? 11 : 4}>
        {tag.text}
      </text>
      {stage === "decided" && (
        <g class="tick" transform={`translate(${width - 3} ${2 - height / 2})`}>
          <circle r={6} />
          <path d="M-3 0l2 2.5l4 -5" />
        </g>
      )}
    </g>
  );
}
