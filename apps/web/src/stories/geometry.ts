/** Lays out the arrows between a story's cards, and finds a free place for each arrow's label. Units are pixels. */

import type { Point } from "../stage/shapes.tsx";
import type { Trip } from "./trips.ts";

/** The centre and size of a card or a label. */
export interface Box extends Point {
  readonly width: number;
  readonly height: number;
}

export interface Arrow {
  readonly trip: Trip;
  readonly start: Point;
  readonly end: Point;
  readonly text: string;
  /** Where the label comes to rest. */
  readonly label: Box;
}

/** The space between a card and the end of an arrow. */
const MARGIN = 5;
/** How far two arrows in opposite directions each move aside. */
const SHIFT = 7;
/** The fraction of its way that a lost message covers. */
const LOST_REACH = 0.8;
/** The approximate width of a label's character, and a label's height. */
const CHARACTER = 8.4;
const LABEL_HEIGHT = 24;
/** The candidate positions for a label, best first. Each is a fraction of the arrow's length and a vertical offset. */
const PLACES = [0, -15, 15, -30, 30, -45, 45, -60, 60, -75, 75].flatMap((dy) => {
  return [0.5, 0.35, 0.65, 0.2, 0.8, 0.1, 0.9].map((part) => ({ part, dy }));
});

/** Returns an arrow for each message between two visible cards. A message that is repeated gets only one. */
export function arrowsOf(trips: readonly Trip[], cards: ReadonlyMap<string, Box>): readonly Arrow[] {
  const arrows: Arrow[] = [];
  const taken = [...cards.values()];
  for (const trip of trips) {
    const [from, to] = [cards.get(trip.from), cards.get(trip.to)];
    const isRepeat = arrows.some(({ trip: other }) => {
      return other.from === trip.from && other.to === trip.to && other.label === trip.label;
    });
    if (from === undefined || to === undefined || isRepeat) continue;
    const isShared = trips.some((other) => other.from === trip.to && other.to === trip.from);
    const [start, goal] = endsOf(from, to, isShared ? SHIFT : 0);
    const end = trip.isLost ? between(start, goal, LOST_REACH) : goal;
    // If messages go both ways between two cards, add the direction to each label, to show which arrow it belongs to.
    const text = isShared ? `${trip.label} ${wayOf(start, end)}` : trip.label;
    const width = text.length * CHARACTER + 16;
    const places = PLACES.map(({ part, dy }) => {
      const { x, y } = between(start, end, part);
      return { x, y: y + dy, width, height: LABEL_HEIGHT };
    });
    const label = places.find((place) => !taken.some((box) => overlap(box, place))) ?? places[0]!;
    taken.push(label);
    arrows.push({ trip, start, end, text, label });
  }
  return arrows;
}

function overlap(a: Box, b: Box): boolean {
  return 2 * Math.abs(a.x - b.x) < a.width + b.width && 2 * Math.abs(a.y - b.y) < a.height + b.height;
}

function wayOf(start: Point, end: Point): string {
  const [dx, dy] = [end.x - start.x, end.y - start.y];
  if (Math.abs(dx) > Math.abs(dy)) return dx > 0 ? "→" : "←";
  return dy > 0 ? "↓" : "↑";
}

/** Returns the ends of the line from one card's edge to another's, moved sideways by `shift` pixels. */
export function endsOf(from: Box, to: Box, shift: number): readonly [Point, Point] {
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  const length = Math.hypot(dx, dy);
  const inside = ({ width, height }: Box): number => {
    return Math.min((width / 2 + MARGIN) / Math.abs(dx), (height / 2 + MARGIN) / Math.abs(dy));
  };
  const at = (part: number): Point => {
    const { x, y } = between(from, to, part);
    return { x: x + (dy / length) * shift, y: y - (dx / length) * shift };
  };
  return [at(inside(from)), at(1 - inside(to))];
}

export function between(from: Point, to: Point, part: number): Point {
  return { x: from.x + (to.x - from.x) * part, y: from.y + (to.y - from.y) * part };
}
