/**
 * Draws the steps that led to a violation from top to bottom, with a vertical line for each node and an arrow for each
 * message.
 */

import type { NodeId } from "@quorate/kernel";
import { eventText, type TraceEvent } from "@quorate/lab";
import type { ComponentChildren } from "preact";

interface CauseListProps {
  readonly events: readonly TraceEvent[];
  readonly nodes: readonly NodeId[];
  /** The first step at which the runs with and without the planted bug differ. Earlier steps are styled as shared. */
  readonly differsFrom?: number | undefined;
  readonly selected: TraceEvent | undefined;
  readonly onSelect: (event: TraceEvent) => void;
}

/** The height of a row and the width of a node's column, in pixels. They must match the style sheet. */
const ROW = 32;
const COLUMN = 30;
/**
 * The diagram's maximum width in pixels. In a large cluster the nodes' lines are squeezed into it, and lose their
 * labels.
 */
const WIDEST = 210;
const DOT = 5;

export function CauseList({ events, nodes, differsFrom = 0, selected, onSelect }: CauseListProps): ComponentChildren {
  const width = Math.min(WIDEST, nodes.length * COLUMN);
  const column = width / nodes.length;
  const height = events.length * ROW;
  const x = (node: NodeId): number => (nodes.indexOf(node) + 0.5) * column;
  const rows = new Map(events.map(({ step }, i) => [step, (i + 0.5) * ROW]));
  return (
    <div class="causes">
      <div>
        <svg class="names" width={width} height={20} aria-hidden="true">
          {column > 20 &&
            nodes.map((node) => (
              <text key={node} x={x(node)} y={14}>
                {node}
              </text>
            ))}
        </svg>
        <svg width={width} height={height} viewBox={`0 0 ${width} ${height}`} aria-hidden="true">
          {nodes.map((node) => (
            <line key={node} class="lane" x1={x(node)} x2={x(node)} y1={0} y2={height} />
          ))}
          {events.map((event) => (
            <Arrow key={event.step} event={event} from={rows.get(event.cause ?? -1)} to={rows} x={x} />
          ))}
          {events.map((event, i) => (
            <circle
              key={event.step}
              class={`step${event === selected ? " selected" : ""}${event.step < differsFrom ? " shared" : ""}`}
              cx={x(event.node!)}
              cy={(i + 0.5) * ROW}
              r={event === selected ? DOT + 2 : DOT}
            />
          ))}
        </svg>
        <ol>
          {events.map((event) => (
            <li key={event.step}>
              <button
                type="button"
                class="plain"
                aria-pressed={event === selected}
                title={eventText(event)}
                onClick={() => onSelect(event)}
              >
                <time>{`${event.atMs} ms`}</time>
                <span>{eventText(event)}</span>
              </button>
            </li>
          ))}
        </ol>
      </div>
    </div>
  );
}

interface ArrowProps {
  readonly event: TraceEvent;
  readonly from: number | undefined;
  readonly to: ReadonlyMap<number, number>;
  readonly x: (node: NodeId) => number;
}

/** Draws a message's arrow, which stops just short of the receiving step's dot. */
function Arrow({ event, from, to, x }: ArrowProps): ComponentChildren {
  if (event.kind !== "message" || from === undefined) return null;
  const [x1, x2, y2] = [x(event.from!), x(event.node!), to.get(event.step)!];
  const length = Math.hypot(x2 - x1, y2 - from);
  const share = (length - DOT - 2) / length;
  const [tipX, tipY] = [x1 + (x2 - x1) * share, from + (y2 - from) * share];
  const angle = (Math.atan2(y2 - from, x2 - x1) * 180) / Math.PI;
  return (
    <g class="data">
      <line class="arrow" x1={x1} y1={from} x2={tipX} y2={tipY} />
      <path class="tip" d="M0 0L-8 -4V4Z" transform={`translate(${tipX} ${tipY}) rotate(${angle})`} />
    </g>
  );
}
