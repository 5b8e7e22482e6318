/** Draws the links between a column of nodes as arcs, with the messages in flight on them. */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

import { Messages } from "../../stage/messages.tsx";
import { Cross, type Point } from "../../stage/shapes.tsx";
import type { StageProps } from "../display.ts";
import type { Layout } from "./layout.ts";

export function Arcs(props: StageProps & { readonly layout: Layout }): ComponentChildren {
  const { frame, layout, onLink } = props;
  const ids = frame.nodes.map(({ id }) => id);
  /** A link is half an ellipse. The further apart its nodes are, the wider it is. */
  const arcOf = (from: NodeId, to: NodeId) => {
    const [start, end] = [ids.indexOf(from), ids.indexOf(to)];
    const rx = ((layout.nodeX - 8) * Math.abs(end - start)) / (ids.length - 1);
    return { rx, y: layout.rowY(start), ry: (layout.rowY(end) - layout.rowY(start)) / 2 };
  };
  const along = (from: NodeId, to: NodeId, part: number): Point => {
    const { rx, y, ry } = arcOf(from, to);
    const angle = Math.PI * part;
    return { x: layout.nodeX - rx * Math.sin(angle), y: y + ry * (1 - Math.cos(angle)) };
  };
  const links = ids.flatMap((a, i) => ids.slice(i + 1).map((b) => [a, b] as const));
  return (
    <g aria-hidden="true">
      {links.map(([a, b]) => {
        const { rx, y, ry } = arcOf(a, b);
        const path = `M${layout.nodeX} ${y}a${rx} ${ry} 0 0 0 0 ${2 * ry}`;
        const isCut = !frame.isLinked(a, b);
        return (
          <g key={`${a}-${b}`} class={isCut ? "arc cut" : "arc"}>
            <path d={path} />
            {isCut && <Cross at={along(a, b, 0.5)} size={4} />}
            {onLink && (
              <path class="target" d={path} onClick={() => onLink(a, b)}>
                <title>{`${isCut ? "Repair" : "Cut"} ${a} – ${b}`}</title>
              </path>
            )}
          </g>
        );
      })}
      <Messages
        {...props}
        // The labels stay left of the nodes, whose names they would otherwise cover.
        width={layout.nodeX + 8}
        // A lost message travels only half of the way.
        placeOf={({ flight: { from, to, arrivesMs }, part }) =>
          along(from, to, arrivesMs === undefined ? part / 2 : part)
        }
      />
    </g>
  );
}
