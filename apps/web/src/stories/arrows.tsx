/** Draws what lies between a story's cards: the step's messages, and the links that are cut. */

import type { ComponentChildren } from "preact";

import type { Frame } from "../play/frame.ts";
import { Cross } from "../stage/shapes.tsx";
import { type Arrow, arrowsOf, between, type Box, endsOf } from "./geometry.ts";
import type { Beat } from "./performance.ts";
import { TRAVEL_MS, type Trip } from "./trips.ts";

interface ArrowsProps {
  readonly beat: Beat;
  readonly frame: Frame;
  readonly clockMs: number;
  readonly boxes: ReadonlyMap<string, Box>;
}

/** In a scene that shows its nodes as dots, an arrow stays this long after its message has arrived, in virtual time. */
const CROWD_MS = 30;

export function Arrows({ beat, frame, clockMs, boxes }: ArrowsProps): ComponentChildren {
  // A scene without a cast shows many nodes as dots. They send so many messages that only the latest are drawn, without
  // labels.
  const isCrowd = beat.scene.cast === undefined;
  const trips = beat.trips.filter(({ arrivesMs }) => !isCrowd || Math.abs(arrivesMs - frame.atMs) < CROWD_MS);
  const partOf = ({ arrivesMs }: Trip): number => Math.min(1, 1 + (clockMs - arrivesMs) / TRAVEL_MS);
  const arrows = arrowsOf(trips, boxes).filter(({ trip }) => partOf(trip) > 0);
  const nodes = frame.nodes.map(({ id }) => id).filter((id) => boxes.has(id));
  const cuts = nodes
    .flatMap((a, i) => nodes.slice(i + 1).map((b) => [a, b] as const))
    .filter((pair) => !frame.isLinked(...pair))
    .filter((pair) => !arrows.some(({ trip }) => pair.includes(trip.from) && pair.includes(trip.to)));
  return (
    <>
      <svg class="arrows" aria-hidden="true">
        {cuts.map(([a, b]) => {
          const [start, end] = endsOf(boxes.get(a)!, boxes.get(b)!, 0);
          return (
            <g key={a + b} class="cut">
              <line x1={start.x} y1={start.y} x2={end.x} y2={end.y} />
              <Cross at={between(start, end, 0.5)} size={7} />
            </g>
          );
        })}
        {arrows.map((arrow, i) => (
          <Shaft key={i} {...arrow} part={partOf(arrow.trip)} />
        ))}
      </svg>
      {!isCrowd &&
        arrows.map(({ trip, start, label, text }, i) => {
          const { x, y } = between(start, label, Math.min(1, 2 * partOf(trip)));
          return (
            <span key={i} class={trip.isLost ? "label lost" : "label"} style={{ left: `${x}px`, top: `${y}px` }}>
              {text}
            </span>
          );
        })}
    </>
  );
}

/** Draws an arrow that has covered `part` of its way. A lost message ends in a cross. */
function Shaft({ trip, start, end, part }: Arrow & { readonly part: number }): ComponentChildren {
  const tip = between(start, end, part);
  const degrees = (Math.atan2(end.y - start.y, end.x - start.x) * 180) / Math.PI;
  return (
    <g class={trip.isLost ? "trip lost" : "trip"}>
      <line x1={start.x} y1={start.y} x2={tip.x} y2={tip.y} />
      {trip.isLost && part === 1 ? (
        <Cross at={tip} size={6} />
      ) : (
        <path transform={`translate(${tip.x} ${tip.y}) rotate(${degrees})`} d="M2 0l-11-5v10z" />
      )}
    </g>
  );
}
