/** Positions the events in the space-time diagram, and works out how each relates to the selected ("marked") event. */

import type { NodeId } from "@quorate/kernel";
import type { Event } from "@quorate/subjects/vector-clocks";

import type { Frame } from "../../play/frame.ts";
import type { Point } from "./history.ts";

/**
 * How a point relates to the selected event. `equal` is a different event with the same vector, which only a bug can
 * cause. `undone` is an event that a crash erased.
 */
export type Relation = "marked" | "past" | "future" | "concurrent" | "equal" | "undone" | "crash";

export interface Placed {
  readonly point: Point;
  readonly relation: Relation;
  /** The point's position in the diagram, in pixels. */
  readonly x: number;
  readonly y: number;
}

/**
 * The minimum horizontal distance between two events, in pixels. `MESSAGE` is the minimum between the two ends of a
 * message.
 */
const GAP = 22;
export const MESSAGE = 46;
/** The width in pixels of one character in a vector's label. */
const CHARACTER = 7.3;

const RELATIONS = { before: "past", after: "future", concurrent: "concurrent", equal: "equal" } as const;

/**
 * Positions the points from left to right. They keep their order in time, but are spaced by the room that their labels
 * need rather than by elapsed time.
 */
export function place(
  frame: Frame,
  points: readonly Point[],
  marked: Point | undefined,
  yOf: (node: NodeId) => number,
): readonly Placed[] {
  const placed: Placed[] = [];
  const ends = new Map<NodeId, number>();
  for (const point of points) {
    const { node, event, cause } = point;
    const half = 4 + ((event === undefined ? 5 : labelLength(frame, event)) * CHARACTER) / 2;
    const y = yOf(node);
    let x = Math.max((placed.at(-1)?.x ?? 0) + GAP, (ends.get(node) ?? 0) + half);
    const from = placed.find((each) => each.point === cause);
    if (from !== undefined) {
      x = Math.max(x, from.x + MESSAGE);
      while (placed.some((each) => isOnArrow(each, from, x, y))) x += GAP / 2;
    }
    ends.set(node, x + half);
    placed.push({ point, relation: relationOf(frame, point, marked), x, y });
  }
  return placed;
}

/** The number of characters in the longer label of an event: its vector, or its value and timestamp. */
function labelLength(frame: Frame, event: Event): number {
  const written = event.type === "write" ? `${event.value} ${event.wallMs} ms` : "";
  return Math.max(vectorText(frame, event).length, written.length);
}

/** Whether an arrow from `from` to (x, y) would pass through `event`, and so seem to end there. */
function isOnArrow(event: Placed, from: Placed, x: number, y: number): boolean {
  const part = (event.y - from.y) / (y - from.y);
  return part > 0 && part < 1 && Math.abs(from.x + (x - from.x) * part - event.x) < GAP * 0.7;
}

/**
 * Whether a point is an event that still exists at the frame's time, rather than a crash or an event that a crash
 * erased.
 */
export function isEvent({ atMs }: Frame, { event, undoneMs = Infinity }: Point): boolean {
  return event !== undefined && undoneMs > atMs;
}

/**
 * Relates a point to the selected event by comparing their vector clocks. The diagram's arrows play no part in this.
 */
function relationOf(frame: Frame, point: Point, marked: Point | undefined): Relation {
  if (point.event === undefined) return "crash";
  if (!isEvent(frame, point)) return "undone";
  return point === marked ? "marked" : RELATIONS[point.event.stamp.compare(marked!.event!.stamp)];
}

/** Formats an event's vector clock, such as `[2,0,1]`, with the servers in the order of their names. */
export function vectorText({ nodes }: Frame, { stamp }: Event): string {
  return `[${nodes.map(({ id }) => stamp.get(id)).join(",")}]`;
}
