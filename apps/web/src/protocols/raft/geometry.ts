/** Geometry for the Raft picture, which arranges the nodes in a ring. All coordinates are in pixels. */

import type { Point } from "../../stage/shapes.tsx";

/** The room that a node needs around its centre. */
interface Margins {
  readonly top: number;
  readonly side: number;
  readonly bottom: number;
}

/** The ring's maximum ratio of width to height. */
const STRETCH = 1.7;

/**
 * Returns the nodes' positions on a ring that fits the box. The first is at the top, and the others follow clockwise.
 */
export function placesOf(count: number, width: number, height: number, margins: Margins): readonly Point[] {
  const angles = Array.from({ length: count }, (_, i) => (i / count) * 2 * Math.PI);
  const depth = Math.max(1, ...angles.map((angle) => 1 - Math.cos(angle)));
  const reach = Math.max(0.5, ...angles.map(Math.sin));
  const roomX = (width / 2 - margins.side) / reach;
  const roomY = (height - margins.top - margins.bottom) / depth;
  const radiusX = Math.min(roomX, STRETCH * roomY);
  const radiusY = Math.min(roomY, 1.2 * roomX);
  const top = margins.top + ((roomY - radiusY) * depth) / 2;
  return angles.map((angle) => ({
    x: width / 2 + radiusX * Math.sin(angle),
    y: top + radiusY * (1 - Math.cos(angle)),
  }));
}

/**
 * Returns the point at fraction `part` of the way from one node's edge to another's. `gap` is the distance from a
 * node's centre to its edge.
 */
export function between(from: Point, to: Point, part: number, gap: number): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const share = (gap + part * (length - 2 * gap)) / length;
  return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share };
}

/** Returns the SVG path of an arc around a point, clockwise from the top. `part` is the fraction of the full circle. */
export function arc({ x, y }: Point, radius: number, part: number): string {
  const angle = Math.min(0.9999, part) * 2 * Math.PI - Math.PI / 2;
  const end = `${x + radius * Math.cos(angle)} ${y + radius * Math.sin(angle)}`;
  return `M${x} ${y - radius}A${radius} ${radius} 0 ${part > 0.5 ? 1 : 0} 1 ${end}`;
}
