/** Draws a step's messages as labelled arrows between the figures of its actors. */

import { Mail, X } from "lucide";

import type { Point } from "../stage/shapes.tsx";
import {
  Badge,
  between,
  type Box,
  type Figure,
  Head,
  Icon,
  overlap,
  Panel,
  scenery,
  type Sketch,
  Stroke,
  widthOf,
  Words,
} from "./figure.tsx";
import { dishIn } from "./sketches.tsx";
import type { Moment, Trip } from "./story.ts";
import { TRAVEL_MS } from "./trips.ts";

/** The four points of a cubic Bézier curve. */
type Curve = readonly [Point, Point, Point, Point];

interface Route {
  readonly trip: Trip;
  readonly from: Figure;
  readonly to: Figure;
}

/** The fraction of its way that a lost message covers, unless a wall stops it earlier. */
const LOST_REACH = 0.88;
const BROKEN_LINK = { label: "broken link", sentMs: 0, arrivesMs: 0, dueMs: 0, isLost: true };
/** The number of straight pieces in which a curve is drawn. */
const PIECES = 40;
/** The candidate places for a label, best first. Each is a fraction of its arrow's length, and a vertical offset. */
const PLACES = [0, -16, 16, -32, 32, -48, 48, -64].flatMap((dy) => {
  return [0.5, 0.4, 0.6, 0.3, 0.7, 0.2, 0.8].map((part) => ({ part, dy }));
});

/** Returns the arrows and the labels of the messages, as far as they have come. */
export function arrowsOf(moment: Moment, figures: readonly Figure[]): readonly Figure[] {
  const routes = routesOf(moment, figures);
  const taken: Box[] = figures.filter(({ isScenery }) => !isScenery);
  const arches: { readonly left: number; readonly right: number; readonly level: number; readonly top: number }[] = [];
  return routes.flatMap((route, i) => {
    const { trip, from, to } = route;
    const label = labelOf(moment, textOf(route, routes), trip.isLost);
    let curve = lineOf(route, routes);
    if (from.y === to.y) {
      // An arch passes above all shorter ones that it would otherwise cross.
      const [left, right] = [Math.min(from.x, to.x), Math.max(from.x, to.x)];
      const below = arches.filter((each) => each.left < right && left < each.right);
      const level = 1 + Math.max(0, ...below.map((each) => each.level));
      const floor = Math.min(from.y - Math.max(from.height, to.height) / 2 - 24, ...below.map(({ top }) => top));
      arches.push({ left, right, level, top: floor - label.height - 8 });
      curve = archOf(route, level, floor - label.height / 2 - 4);
    }
    // A broken link has no cross, because that could land on the arrow of a message that does arrive.
    const isLink = trip.label === BROKEN_LINK.label;
    const reach = trip.isLost && !isLink ? reachOf(curve, figures) : 1;
    // No label may hide the cross at the end of a lost message.
    if (reach < 1) taken.push({ ...pointOn(curve, reach), width: 14, height: 14 });
    const places = placesOf(label, curve, reach, moment.width);
    // The arches are in the way of a line from above, so its label then goes to its upper end.
    if (from.y !== to.y && arches.length > 0) places.sort((a, b) => Math.abs(a.dy) - Math.abs(b.dy) || a.y - b.y);
    const rest =
      places.find((place) => taken.every((other) => !overlap({ ...label, ...place }, other, 2))) ?? places[0]!;
    const hasLabel = moment.isWide || !sharesLabel(route, routes);
    const key = `${trip.sentMs} ${i}`;
    if (hasLabel) taken.push({ ...label, ...rest });
    const part = partOf(moment, trip);
    const points = Array.from({ length: PIECES + 1 }, (_, at) => pointOn(curve, (reach * part * at) / PIECES));
    // The arrow's box is that of its whole way and of its label, so that the picture keeps its size while the arrow
    // grows.
    const corner = { x: rest.x - label.width / 2, y: Math.min(rest.y - label.height / 2, pointOn(curve, 0.5).y) };
    const { x, y } = between(pointOn(curve, Math.min(part * reach, rest.part)), rest, Math.min(1, 2 * part) ** 2);
    const opposite = { x: rest.x + label.width / 2, y: rest.y + label.height / 2 };
    const art = isLink ? strokeOf(points, true) : shaft(points, trip.isLost, part);
    const arrow = scenery(`arrow ${key}`, corner, opposite, part > 0 && art);
    return part > 0 && hasLabel ? [arrow, { ...label, key, x, y }] : [arrow];
  });
}

/**
 * Returns a message's label. If two arches go both ways between the same actors, it also says which way this one goes.
 */
function textOf({ trip, from, to }: Route, routes: readonly Route[]): string {
  if (from.y !== to.y || !routes.some((other) => other.from === to && other.to === from)) return trip.label;
  return from.x < to.x ? `${trip.label} →` : `← ${trip.label}`;
}

/**
 * Whether an arrow does without a label, because a phone has room for only one. That is so for three lines that fan out
 * with the same message, and for copies of a message that are all lost.
 */
function sharesLabel(route: Route, routes: readonly Route[]): boolean {
  const copies = routes.filter(({ trip }) => trip.label === route.trip.label);
  const isFan = copies.filter(({ from, to }) => from.y !== to.y).length > 2;
  const isLostArch = route.trip.isLost && route.from.y === route.to.y;
  return (isFan || isLostArch) && copies.find(({ trip }) => trip.isLost === route.trip.isLost) !== route;
}

/** Returns the fraction of its way that a message has covered. */
export function partOf({ clockMs }: Moment, { arrivesMs }: Trip): number {
  return Math.max(0, Math.min(1, 1 + (clockMs - arrivesMs) / TRAVEL_MS));
}

/**
 * Lists the messages between visible figures, the arches first, and among equals the shortest. A message that is
 * repeated is listed once.
 */
function routesOf({ beat, frame }: Moment, figures: readonly Figure[]): readonly Route[] {
  const distinct = beat.trips.filter((trip, i) => {
    return (
      i === beat.trips.findIndex(({ from, to, label }) => from === trip.from && to === trip.to && label === trip.label)
    );
  });
  // A single broken link is drawn as a dashed line. A node that has lost all its links is behind a wall instead.
  const linked = frame.nodes.map(({ id }) => id).filter((id) => !frame.isIsolated(id));
  const broken = linked.flatMap((from, i) => {
    return linked.slice(i + 1).flatMap((to) => {
      const isUsed = distinct.some((trip) => [trip.from, trip.to].every((id) => id === from || id === to));
      return frame.isLinked(from, to) || isUsed ? [] : [{ from, to, ...BROKEN_LINK }];
    });
  });
  const routes = [...distinct, ...broken].flatMap((trip) => {
    const [from, to] = [trip.from, trip.to].map((id) => figures.find(({ key }) => key === id));
    return from === undefined || to === undefined ? [] : [{ trip, from, to }];
  });
  const isLine = ({ from, to }: Route): number => Number(from.y !== to.y);
  const span = ({ from, to }: Route): number => Math.abs(from.x - to.x);
  return routes.toSorted((a, b) => isLine(a) - isLine(b) || span(a) - span(b));
}

/** Returns an arch between two discs whose highest point is at y = `apex`. */
function archOf({ from, to }: Route, level: number, apex: number): Curve {
  // A higher arch begins further from its neighbour, so that nested arches do not touch.
  const angle = Math.sign(to.x - from.x) * (1.15 - 0.55 * level);
  const onRim = ({ x, y, width }: Figure, turn: number): Point => {
    return { x: x + (width / 2 + 5) * Math.sin(turn), y: y - (width / 2 + 5) * Math.cos(turn) };
  };
  const [start, end] = [onRim(from, angle), onRim(to, -angle)];
  const y = (4 * apex - (start.y + end.y) / 2) / 3;
  return [start, { x: between(start, end, 0.12).x, y }, { x: between(start, end, 0.88).x, y }, end];
}

/** Returns the way from one figure's edge to another's. If a message comes the other way too, both bend aside. */
function lineOf({ from, to }: Route, routes: readonly Route[]): Curve {
  const [start, end] = [edgeOf(from, to), edgeOf(to, from)];
  const length = Math.hypot(end.x - start.x, end.y - start.y);
  const isShared = routes.some((other) => other.from === to && other.to === from);
  const at = (part: number, aside: number): Point => {
    const { x, y } = between(start, end, part);
    const shift = isShared ? aside / length : 0;
    return { x: x + (end.y - start.y) * shift, y: y - (end.x - start.x) * shift };
  };
  return [at(0, 10), at(1 / 3, 44), at(2 / 3, 44), at(1, 10)];
}

/** Returns the point at which a line to `other` leaves a disc. A frame is left straight above or below `other`. */
function edgeOf(figure: Figure, other: Figure): Point {
  const down = Math.sign(other.y - figure.y);
  if (figure.isScenery) return { x: other.x, y: figure.y + down * (figure.height / 2 + 4) };
  const goal = other.isScenery ? { x: figure.x, y: other.y } : other;
  return between(figure, goal, (figure.width / 2 + 5) / Math.hypot(goal.x - figure.x, goal.y - figure.y));
}

function pointOn([a, b, c, d]: Curve, part: number): Point {
  const middle = between(b, c, part);
  return between(between(between(a, b, part), middle, part), between(middle, between(c, d, part), part), part);
}

/** Returns the fraction of a curve that a lost message covers. */
function reachOf(curve: Curve, figures: readonly Figure[]): number {
  const walls = figures.filter(({ name }) => name === "wall");
  for (let part = 0; part < LOST_REACH; part += 1 / PIECES) {
    if (walls.some(({ x }) => (curve[0].x - x) * (pointOn(curve, part).x - x) <= 0)) return part;
  }
  return LOST_REACH;
}

/** Lists places for a label that are on or near its arrow, and within the picture's width. */
function placesOf(label: Sketch, curve: Curve, reach: number, width: number): (Point & (typeof PLACES)[number])[] {
  const limit = (width - label.width) / 2;
  return PLACES.map(({ part, dy }) => {
    const { x, y } = pointOn(curve, part * reach);
    return { x: Math.max(-limit, Math.min(limit, x)), y: y + dy, part: part * reach, dy };
  });
}

function strokeOf(points: readonly Point[], isLost: boolean): Sketch["art"] {
  const path = `M${points.map(({ x, y }) => `${x} ${y}`).join("L")}`;
  return <Stroke path={path} tone={isLost ? "bad" : "leading"} width={2.5} isDashed={isLost} />;
}

/** Draws an arrow through some points. That of a lost message is dashed, and ends in a cross. */
export function shaft(points: readonly Point[], isLost: boolean, part: number): Sketch["art"] {
  const tone = isLost ? "bad" : "leading";
  const tip = points.at(-1)!;
  return (
    <>
      {strokeOf(points, isLost)}
      {isLost && part === 1 ? (
        <Badge icon={X} x={tip.x} y={tip.y} size={20} tone="bad" />
      ) : (
        <Head from={points.at(-2)!} to={tip} tone={tone} />
      )}
    </>
  );
}

/** Draws a message as a letter if the step is about it, and otherwise as one line. */
function labelOf({ isAbout, isWide }: Moment, label: string, isLost: boolean): Sketch {
  const isLarge = isAbout("message") && label !== BROKEN_LINK.label;
  const size = isLarge ? (isWide ? 19 : 14) : 13;
  const height = isLarge ? (isWide ? 68 : 58) : 24;
  const width = Math.max(isLarge ? 1.7 * height : 0, widthOf(label, size + 0.5) + 16);
  const tone = isLost ? "bad" : "leading";
  const art = (
    <g class="letter">
      <Panel width={width} height={height} radius={12} tone={tone} look={isLost ? "dashed" : "solid"} />
      {isLarge && (
        <Icon
          icon={isLost ? X : (dishIn(label) ?? Mail)}
          y={-0.19 * height}
          size={0.42 * height}
          tone={isLost ? tone : "inverse"}
        />
      )}
      <Words text={label} y={isLarge ? 0.25 * height : 0} size={size} tone={isLost ? tone : "inverse"} isBold />
    </g>
  );
  return { name: "message", width, height, art };
}
