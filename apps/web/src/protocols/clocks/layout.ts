/** The places of events in the space-time diagram, and their relations to the marked event. */

import type { NodeId } from "@quorate/kernel";
import type { Event } from "@quorate/specs/vector-clocks";

import type { Frame } from "../../play/frame.ts";
import type { Point } from "./history.ts";

/** `equal`: another event with the same vector, which only a bug creates. `undone`: lost in a crash. */
export type Relation = "marked" | "past" | "future" | "concurrent" | "equal" | "undone" | "crash";

export interface Placed {
  readonly point: Point;
  readonly relation: Relation;
  /** In pixels. */
  readonly x: number;
  readonly y: number;
}

/** The least horizontal distances, in pixels: between any two events, and between the ends of a message. */
const GAP = 22;
export const MESSAGE = 46;
/** The width of a character of a vector. */
const CHARACTER = 7.3;

const RELATIONS = {
  before: "past",
  after: "future",
  concurrent: "concurrent",
  equal: "equal",
} as const;

/** Events keep their order in time, but not their distances: each needs room for its vector. */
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

/** Whether the arrow to a place would pass through an event, and so seem to end there. */
function isOnArrow(event: Placed, from: Placed, x: number, y: number): boolean {
  const part = (event.y - from.y) / (y - from.y);
  return part > 0 && part < 1 && Math.abs(from.x + (x - from.x) * part - event.x) < GAP * 0.7;
}

/** Whether a point is an event that has a past and a future. */
export function isEvent({ atMs }: Frame, { event, undoneMs = Infinity }: Point): boolean {
  return event !== undefined && undoneMs > atMs;
}

/** Only the vectors decide, and not the arrows of the diagram. */
function relationOf(frame: Frame, point: Point, marked: Point | undefined): Relation {
  if (point.event === undefined) return "crash";
  if (!isEvent(frame, point)) return "undone";
  return point === marked ? "marked" : RELATIONS[point.event.stamp.compare(marked!.event!.stamp)];
}

/** `[2,0,1]`: the counter of each server, in the order of their names. */
export function vectorText({ nodes }: Frame, { stamp }: Event): string {
  return `[${nodes.map(({ id }) => stamp.get(id)).join(",")}]`;
}
