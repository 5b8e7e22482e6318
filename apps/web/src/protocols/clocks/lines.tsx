/**
 * Draws the background of the space-time diagram: a line for each server, an arrow for each message, and the cones of
 * past and future.
 */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import { Cross } from "../../stage/shapes.tsx";
import { MESSAGE, type Placed } from "./layout.ts";

interface LinesProps {
  readonly frame: Frame;
  readonly placed: readonly Placed[];
  readonly yOf: (node: NodeId) => number;
  /** The diagram's width, and the height of one server's row, in pixels. */
  readonly width: number;
  readonly row: number;
}

/** An arrow stops this many pixels short of its event's centre. */
const RADIUS = 10;
/**
 * The fraction of an arrow that is drawn while its message waits for the sender's disk. `LOST` is the fraction for a
 * lost message.
 */
const WAITING = 0.45;
const LOST = 0.55;

export function Lines(props: LinesProps): ComponentChildren {
  const { frame, placed, yOf, width, row } = props;
  return (
    <svg width={width} height={row * frame.nodes.length} aria-hidden="true">
      <Cone {...props} relation="past" />
      <Cone {...props} relation="future" />
      {frame.nodes.map(({ id }) => (
        <line key={id} class="process" x1={0} x2={width} y1={yOf(id)} y2={yOf(id)} />
      ))}
      {placed.map((each) => (
        <Message key={each.point.index} {...props} at={each} />
      ))}
    </svg>
  );
}

/**
 * Shades the region with all events in the selected event's past, or in its future (Mattern 1989). The selected event
 * is the cone's tip.
 */
function Cone(props: LinesProps & { readonly relation: "past" | "future" }): ComponentChildren {
  const { frame, placed, width, row, relation } = props;
  const [edge, margin] = relation === "past" ? [0, RADIUS + 4] : [width, -RADIUS - 4];
  const inside = placed.filter((each) => each.relation === relation || each.relation === "marked");
  const xs = frame.nodes.map(({ id }) => {
    const last = inside.filter(({ point }) => point.node === id).at(relation === "past" ? -1 : 0);
    return last === undefined ? edge : last.x + (last.relation === "marked" ? 0 : margin);
  });
  const bottom = row * xs.length;
  const corners = xs.flatMap((x, i) => [`${x},${(i + 0.3) * row}`, `${x},${(i + 0.7) * row}`]);
  const points = [`${edge},0 ${xs[0]},0`, ...corners, `${xs.at(-1)},${bottom} ${edge},${bottom}`];
  return <polygon class={`cone ${relation}`} points={points.join(" ")} />;
}

/**
 * Draws a point's message. A receive event gets the complete arrow, and a send event gets a partial one while its
 * message has not arrived.
 */
function Message({ frame, placed, yOf, at }: LinesProps & { readonly at: Placed }) {
  const { event, cause, flight, receivedMs = Infinity } = at.point;
  if (cause !== undefined) {
    const from = placed.find(({ point }) => point === cause);
    return <Arrow from={from ?? { x: -MESSAGE, y: yOf(cause.node) }} to={at} part={1} />;
  }
  if (event?.type !== "send" || at.relation === "undone" || receivedMs <= frame.atMs) return null;
  const to = { x: at.x + MESSAGE, y: yOf(event.to) };
  if (flight === undefined || flight.sentMs > frame.atMs) {
    return <Arrow from={at} to={to} part={WAITING} />;
  }
  const { sentMs, durationMs } = flight;
  const part = (frame.atMs - sentMs) / Math.max(1, durationMs ?? 0);
  // An overdue message is not lost if its receiver is paused, because it is delivered when the receiver resumes.
  const isLost = durationMs === undefined || (part > 1 && !frame.node(event.to).isPaused);
  if (!isLost) return <Arrow from={at} to={to} part={Math.min(1, WAITING + (1 - WAITING) * part)} />;
  const end = { x: at.x + MESSAGE * LOST, y: at.y + (to.y - at.y) * LOST };
  return (
    <>
      <line class="lost" x1={at.x} y1={at.y} x2={end.x} y2={end.y} />
      <Cross at={end} size={4} />
    </>
  );
}

type Point = Pick<Placed, "x" | "y">;

function Arrow({ from, to, part }: { from: Point; to: Point; part: number }): ComponentChildren {
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  const length = Math.hypot(dx, dy) * part - RADIUS;
  const degrees = (Math.atan2(dy, dx) * 180) / Math.PI;
  return (
    <path
      class="sent"
      transform={`translate(${from.x} ${from.y}) rotate(${degrees})`}
      d={`M0 0H${length - 8}v-3.5l7 3.5l-7 3.5v-3.5`}
    />
  );
}
