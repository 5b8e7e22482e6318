/** What lies behind the events: a line for each server, an arrow for each message, and the cones of past and future. */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import { Cross } from "../../stage/shapes.tsx";
import { MESSAGE, type Placed } from "./layout.ts";

interface LinesProps {
  readonly frame: Frame;
  readonly placed: readonly Placed[];
  readonly yOf: (node: NodeId) => number;
  /** In pixels: the whole diagram, and the height of a server's row. */
  readonly width: number;
  readonly row: number;
}

/** An arrow ends so far from the centre of its event. */
const RADIUS = 10;
/** The part of its way that a message is drawn while it waits for the disk, and when it is lost. */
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

/** The region with all events of the past, or of the future (Mattern 1989). Its tip is the marked event. */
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

/** The message that an event has received, or the one that it has sent and that has not arrived. */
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
  // A paused server receives its messages when it continues.
  const isLost = durationMs === undefined || (part > 1 && !frame.node(event.to).isPaused);
  if (!isLost)
    return <Arrow from={at} to={to} part={Math.min(1, WAITING + (1 - WAITING) * part)} />;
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
