/**
 * The generic picture of a run, as a sequence diagram: time runs downwards, each node has a vertical line, and each
 * event has a row with its text beside the lines.
 */

import type { NodeId } from "@quorate/kernel";
import { effectTexts, eventText, type TraceEvent } from "@quorate/lab";
import type { ComponentChildren } from "preact";

import type { Conditions } from "./timeline.ts";

/** The height of a row in pixels. It must equal the height of `.trace-rows button` in trace.css. */
const ROW = 28;
/** The width of a character of a node's name, in pixels. */
const CHARACTER = 7.5;

interface SequenceProps {
  readonly nodes: readonly NodeId[];
  readonly events: readonly TraceEvent[];
  readonly conditions: ReadonlyMap<TraceEvent, Conditions>;
  readonly selected: TraceEvent | undefined;
  readonly onSelect: (event: TraceEvent) => void;
}

export function Sequence(props: SequenceProps): ComponentChildren {
  const { nodes, events, conditions, selected, onSelect } = props;
  const lane = Math.max(nodes.length > 6 ? 32 : 56, ...nodes.map((id) => id.length * CHARACTER + 8));
  const width = nodes.length * lane;
  const x = (node: NodeId): number => (nodes.indexOf(node) + 0.5) * lane;
  return (
    <div class="trace-sequence">
      <svg class="trace-names" width={width} height={ROW} aria-hidden="true">
        {nodes.map((id) => (
          <text key={id} x={x(id)} y={18}>
            {id}
          </text>
        ))}
      </svg>
      <svg class="trace-lanes" width={width} height={events.length * ROW} aria-hidden="true">
        <marker id="trace-head" viewBox="0 0 10 10" refX="16" refY="5" markerWidth="6" markerHeight="6" orient="auto">
          <path d="M0 0 L10 5 L0 10 z" />
        </marker>
        {events.flatMap((event, row) =>
          nodes.map((id) => (
            <path
              key={`${row} ${id}`}
              class={`life ${conditions.get(event)?.get(id)?.status}`}
              d={`M${x(id)} ${y(row)} v${ROW}`}
            />
          )),
        )}
        {arrows(events, nodes, x)}
        {events.map((event, row) => (
          <Mark
            key={row}
            event={event}
            x={event.node === undefined ? undefined : x(event.node)}
            row={row}
            width={width}
          />
        ))}
      </svg>
      <ol class="trace-rows">
        {events.map((event, row) => (
          <li key={row}>
            <button
              type="button"
              class={`plain is-${event.kind}`}
              aria-current={event === selected}
              onClick={() => onSelect(event)}
            >
              <span class="at">{`${event.atMs} ms`}</span>
              {eventText(event)}
              <span class="then">{effectTexts(event.effects, false).join("; ")}</span>
            </button>
          </li>
        ))}
      </ol>
    </div>
  );
}

function y(row: number): number {
  return (row + 0.5) * ROW;
}

/** Draws an arrow for each message that arrives, and a short broken one for each that is lost. */
function arrows(
  events: readonly TraceEvent[],
  nodes: readonly NodeId[],
  x: (node: NodeId) => number,
): ComponentChildren {
  const rows = new Map<string, number>();
  return events.flatMap(({ node, kind, from, step, cause, effects }, row) => {
    if (node === undefined) return [];
    const lost = effects.flatMap((effect, i) => {
      if (effect.type !== "send" || effect.delays.length > 0) return [];
      const cross = "m-3 -3 l6 6 m0 -6 l-6 6";
      return (
        <path
          key={`${row} ${i}`}
          class="lost"
          d={`M${x(node)} ${y(row)} l${x(effect.to) > x(node) ? 20 : -20} 10 ${cross}`}
        />
      );
    });
    // If the sending step is not shown, the arrow begins just above its end.
    const sent = rows.get(`${from} ${cause}`) ?? row - 0.4;
    if (kind !== "action" && kind !== "stop") rows.set(`${node} ${step}`, row);
    if (kind !== "message" || from === undefined || !nodes.includes(from)) return lost;
    const line = `M${x(from)} ${y(sent)} L${x(node)} ${y(row)}`;
    return [...lost, <path key={row} class="message" marker-end="url(#trace-head)" d={line} />];
  });
}

interface MarkProps {
  readonly event: TraceEvent;
  /** The position of the event's node, or undefined if the event concerns the whole network. */
  readonly x: number | undefined;
  readonly row: number;
  readonly width: number;
}

function Mark({ event: { kind }, x, row, width }: MarkProps): ComponentChildren {
  if (x === undefined) return <path class="across" d={`M4 ${y(row)} H${width - 4}`} />;
  if (kind === "stop") return <path class="crash" d={`M${x - 5} ${y(row) - 5} l10 10 m0 -10 l-10 10`} />;
  if (kind === "action") return <path class="fault" d={`M${x} ${y(row) - 6} l6 6 l-6 6 l-6 -6 z`} />;
  return <circle class={`is-${kind}`} cx={x} cy={y(row)} r={4} />;
}
