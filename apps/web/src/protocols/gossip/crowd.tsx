/** Many nodes, as small circles without links. */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

import type { StageProps } from "../display.ts";
import type { Point } from "../../stage/geometry.ts";

const WIDTH = 540;
const CENTRE: Point = { x: WIDTH / 2, y: 218 };
const HEIGHT = 2 * CENTRE.y;
/** The angle between two nodes in a row: the golden angle, which fills a disc evenly. */
const ANGLE = Math.PI * (3 - Math.sqrt(5));

function placeOf(index: number, count: number): Point {
  const distance = Math.sqrt((index + 0.5) / count) * (CENTRE.y - 14);
  const angle = index * ANGLE;
  return {
    x: CENTRE.x + distance * 1.2 * Math.cos(angle),
    y: CENTRE.y + distance * Math.sin(angle),
  };
}

interface CrowdProps extends StageProps {
  readonly marked: ReadonlySet<NodeId>;
}

export function Crowd(props: CrowdProps): ComponentChildren {
  const { frame, display, selected, marked, onSelect } = props;
  const { nodes } = frame;
  const places = new Map<NodeId, Point>(nodes.map(({ id }, i) => [id, placeOf(i, nodes.length)]));
  const radius = Math.min(12, 100 / Math.sqrt(nodes.length));
  return (
    <svg class="ring crowd" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} role="group" aria-label="Nodes">
      {frame.travelling.map(({ flight, part }, i) => {
        const [from, to] = [places.get(flight.from)!, places.get(flight.to)!];
        const at = { x: from.x + (to.x - from.x) * part, y: from.y + (to.y - from.y) * part };
        return (
          <line
            key={i}
            class={display.kindOf(flight.message)}
            x1={from.x}
            y1={from.y}
            x2={at.x}
            y2={at.y}
          />
        );
      })}
      {nodes.map(({ id, view, isPaused }) => {
        const { x, y } = places.get(id)!;
        const face = view === undefined ? undefined : display.face(view);
        const running = marked.has(id) ? "leading" : face?.tone;
        const tone = isPaused ? "paused" : (running ?? "down");
        const isSelected = id === selected;
        return (
          <g
            key={id}
            class={`node ${tone}${isSelected ? " selected" : ""}`}
            data-node={id}
            {...(onSelect && {
              role: "button",
              "aria-pressed": isSelected,
              onClick: () => onSelect(id),
            })}
          >
            <title>{`${id}: ${face?.role ?? "down"}`}</title>
            {isSelected && <circle class="halo" cx={x} cy={y} r={radius + 5} />}
            <circle class="body" cx={x} cy={y} r={radius} />
          </g>
        );
      })}
    </svg>
  );
}
