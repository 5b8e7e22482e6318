/**
 * A space-time diagram of the most recent part of a run (Lamport 1978). Each node is a horizontal line, time runs to
 * the right, and each message is an arrow.
 */

import type { ComponentChildren } from "preact";

import type { Frame } from "../play/frame.ts";
import type { Flight } from "../play/recording.ts";
import type { Display } from "../protocols/display.ts";
import type { Role } from "./roles.ts";

interface LanesProps {
  readonly frame: Frame;
  readonly display: Display;
  /** The roles of the nodes over time. */
  readonly roles: readonly (readonly Role[])[];
  readonly spanMs: number;
}

const WIDTH = 1160;
const LEFT = 38;
const ROW = 23;
const TOP = 10;

export function Lanes({ frame, display, roles, spanMs }: LanesProps): ComponentChildren {
  const { nodes, atMs } = frame;
  const fromMs = Math.max(0, atMs - spanMs);
  const x = (ms: number): number => LEFT + ((ms - fromMs) / spanMs) * (WIDTH - LEFT - 8);
  const rows = new Map(nodes.map(({ id }, i) => [id, TOP + i * ROW]));
  const height = TOP * 2 + (nodes.length - 1) * ROW;
  return (
    <svg class="lanes" viewBox={`0 0 ${WIDTH} ${height}`} role="img" aria-label="Messages over time">
      {nodes.map(({ id }, i) => (
        <g key={id}>
          <text x={4} y={rows.get(id)! + 4}>
            {id}
          </text>
          {roles[i]!.map(({ tone, sinceMs, untilMs }) => (
            <line
              key={sinceMs}
              class={`life ${tone}`}
              x1={x(Math.max(fromMs, sinceMs))}
              x2={x(Math.min(atMs, untilMs))}
              y1={rows.get(id)}
              y2={rows.get(id)}
            />
          ))}
        </g>
      ))}
      {frame.flights(fromMs).map((flight, i) => (
        <Arrow
          key={`${flight.sentMs}.${i}`}
          flight={flight}
          display={display}
          atMs={atMs}
          x={x}
          from={rows.get(flight.from)!}
          to={rows.get(flight.to)!}
        />
      ))}
    </svg>
  );
}

interface ArrowProps {
  readonly flight: Flight;
  readonly display: Display;
  readonly atMs: number;
  readonly x: (ms: number) => number;
  readonly from: number;
  readonly to: number;
}

function Arrow({ flight, display, atMs, x, from, to }: ArrowProps): ComponentChildren {
  const { sentMs, arrivesMs, message } = flight;
  const isLost = arrivesMs === undefined;
  const endMs = arrivesMs ?? sentMs + 12;
  const part = Math.min(1, (atMs - sentMs) / Math.max(1, endMs - sentMs));
  const reach = isLost ? 0.45 * part : part;
  const kind = `${display.messages!.kindOf(message)}${isLost ? " lost" : ""}`;
  return (
    <line
      class={`arrow ${kind}`}
      x1={x(sentMs)}
      y1={from}
      x2={x(sentMs + (endMs - sentMs) * part)}
      y2={from + (to - from) * reach}
    />
  );
}
