/** The Raft picture: the nodes in a ring with their logs, the links between them, and the messages in flight. */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

import type { FrameNode } from "../../play/frame.ts";
import type { Display, StageProps } from "../display.ts";
import { arc, between, placesOf } from "./geometry.ts";
import { Messages } from "../../stage/messages.tsx";
import { buttonOf } from "../../stage/node-button.tsx";
import { Cross, type Point } from "../../stage/shapes.tsx";
import type { LogView } from "../log/view.ts";
import { BOX, LogEnd } from "./logs.tsx";

export function Ring(props: StageProps): ComponentChildren {
  const { frame, display, selected, onSelect, onLink, width, height } = props;
  const { nodes } = frame;
  const radius = Math.max(23, Math.min(36, Math.min(width, height) / (nodes.length + 8)));
  const margins = { top: radius + 11, side: radius + 22, bottom: radius + 25 + BOX };
  const points = placesOf(nodes.length, width, height, margins);
  const places = new Map(nodes.map(({ id }, i) => [id, points[i]!]));
  const gap = radius + 8;
  return (
    <svg class="ring" viewBox={`0 0 ${width} ${height}`} role="group" aria-label="Nodes and messages">
      {nodes.flatMap((a, i) =>
        nodes.slice(i + 1).map((b) => {
          const isCut = !frame.isLinked(a.id, b.id);
          const ends = [places.get(a.id)!, places.get(b.id)!] as const;
          const title = isCut ? `Repair ${a.id} – ${b.id}` : `Cut ${a.id} – ${b.id}`;
          return (
            <Link
              key={`${a.id}-${b.id}`}
              ends={ends}
              isCut={isCut}
              title={title}
              {...(onLink && { onClick: () => onLink(a.id, b.id) })}
            />
          );
        }),
      )}
      {nodes.map((node) => (
        <Node
          key={node.id}
          node={node}
          display={display}
          at={places.get(node.id)!}
          radius={radius}
          nowMs={frame.atMs}
          isSelected={node.id === selected}
          {...(onSelect && { onSelect })}
        />
      ))}
      {nodes.map((node) => {
        const { x, y } = places.get(node.id)!;
        // The cast is safe because this picture only receives frames of the Raft display.
        return <LogEnd key={node.id} node={node as FrameNode<LogView>} at={{ x, y: y + radius + 25 }} />;
      })}
      <Messages
        {...props}
        placeOf={({ flight: { from, to, arrivesMs }, part }) => {
          // A lost message travels only about half of the way.
          return between(places.get(from)!, places.get(to)!, arrivesMs === undefined ? part * 0.42 : part, gap);
        }}
      />
    </svg>
  );
}

interface LinkProps {
  readonly ends: readonly [Point, Point];
  readonly isCut: boolean;
  readonly title: string;
  readonly onClick?: () => void;
}

/** Draws a link, which a click cuts or repairs. Keyboard users do the same with the selected node's link buttons. */
function Link({ ends: [a, b], isCut, title, onClick }: LinkProps): ComponentChildren {
  const line = { x1: a.x, y1: a.y, x2: b.x, y2: b.y };
  return (
    <g class={`link${isCut ? " cut" : ""}${onClick ? " active" : ""}`} {...(onClick && { onClick })}>
      {onClick && <title>{title}</title>}
      <line class="target" {...line} />
      <line {...line} />
      {isCut && <Cross at={between(a, b, 0.5, 0)} size={7} />}
    </g>
  );
}

interface NodeProps {
  readonly node: FrameNode<unknown>;
  readonly display: Display;
  readonly at: Point;
  readonly radius: number;
  readonly nowMs: number;
  readonly isSelected: boolean;
  readonly onSelect?: (node: NodeId) => void;
}

function Node(props: NodeProps): ComponentChildren {
  const { node, display, at, radius, nowMs, isSelected, onSelect } = props;
  const { id, view, isPaused, isStalled } = node;
  const face = view === undefined ? undefined : display.face!(view);
  const role = isPaused ? "paused" : (face?.role ?? "down");
  const tone = isPaused ? "paused" : (face?.tone ?? "down");
  return (
    <g
      class={`node ${tone}${isSelected ? " selected" : ""}`}
      data-node={id}
      {...(onSelect && buttonOf(id, isSelected, onSelect))}
    >
      {isSelected && <circle class="halo" cx={at.x} cy={at.y} r={radius + 10} />}
      <circle class="body" cx={at.x} cy={at.y} r={radius} />
      <Timer node={node} display={display} at={at} radius={radius + 5} nowMs={nowMs} />
      <text class="name" x={at.x} y={at.y + (face === undefined ? 5 : -1)}>
        {id}
      </text>
      {face !== undefined && (
        <text class="detail" x={at.x} y={at.y + 12}>
          {face.detail}
        </text>
      )}
      <text class="role" x={at.x} y={at.y + radius + 20}>
        {isStalled ? `${role}, disk stalled` : role}
      </text>
    </g>
  );
}

/** Draws an arc around a node for the time that is left on its timer. */
function Timer({ node, display, at, radius, nowMs }: Omit<NodeProps, "isSelected" | "onSelect">) {
  const { timer, isPaused } = node;
  if (timer === undefined || display.timer === undefined || isPaused || timer.dueMs <= nowMs) return null;
  const leftMs = timer.dueMs - nowMs;
  return (
    <path class="timer" aria-hidden="true" d={arc(at, radius, leftMs / display.timer.maxMs)}>
      <title>{`${display.timer.text}: expires in ${Math.round(leftMs)} ms`}</title>
    </path>
  );
}
