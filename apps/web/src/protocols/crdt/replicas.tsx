/** Draws CRDT replicas as a column of cards. Beside them are their links, with the messages in flight. */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { faultButtonsOf } from "../../page/action-panel.tsx";
import type { Frame, FrameNode } from "../../play/frame.ts";
import { Messages } from "../../stage/messages.tsx";
import { NodeButton } from "../../stage/node-button.tsx";
import { Cross } from "../../stage/shapes.tsx";
import type { StageProps } from "../display.ts";

/** The part of a replica's state that the page shows for every kind of CRDT. */
export interface Versioned {
  /** For each node, how many of its changes this replica has applied. */
  readonly vector: ReadonlyMap<NodeId, number>;
}

interface ReplicasProps<V> extends StageProps {
  /** The vector's label, such as "version vector" or "state vector". */
  readonly vectorName: string;
  /** Renders a replica's value. It is also called while the replica is down. */
  readonly value: (node: FrameNode<V>) => ComponentChildren;
  readonly metadata?: (view: V) => ComponentChildren;
}

export function Replicas<V extends Versioned>(props: ReplicasProps<V>): ComponentChildren {
  const frame = props.frame as Frame<V>; // Safe: the page passes only this display's frames.
  return (
    <div class="replicas" style={{ "--count": frame.nodes.length }}>
      <Links {...props} />
      <div class="cards">
        {frame.nodes.map((node) => (
          <Card key={node.id} {...props} frame={frame} node={node} />
        ))}
      </div>
    </div>
  );
}

interface CardProps<V> extends ReplicasProps<V> {
  readonly frame: Frame<V>;
  readonly node: FrameNode<V>;
}

function Card<V extends Versioned>(props: CardProps<V>): ComponentChildren {
  const { frame, node, selected, onSelect, onAct } = props;
  const { id, view } = node;
  const isolate = faultButtonsOf(frame, id).find(({ key }) => key === "i")!;
  const fault = frame.faultOf(id);
  return (
    <div class={fault === "" ? "replica" : "replica faulty"} role="group" aria-label={id}>
      <div class="top">
        <NodeButton class={`name by-${id}`} id={id} selected={selected} onSelect={onSelect}>
          {id}
        </NodeButton>
        {props.value(node)}
        {onAct !== undefined && (
          <button type="button" class="isolate" onClick={() => onAct(...isolate.actions)}>
            {isolate.label}
            <span class="unseen">{` ${id}`}</span>
          </button>
        )}
      </div>
      {view !== undefined && props.metadata?.(view)}
      <p class="vector">
        {view !== undefined && <Vector frame={frame} name={props.vectorName} view={view} />}
        <b class="fault">{fault}</b>
      </p>
    </div>
  );
}

/**
 * Shows a replica's version vector. A counter is underlined while some other replica has a higher count for the same
 * node.
 */
function Vector(props: { frame: Frame<Versioned>; name: string; view: Versioned }) {
  const { frame, name, view } = props;
  const counters = frame.nodes.map(({ id }) => {
    const count = view.vector.get(id) ?? 0;
    const lags = frame.nodes.some((other) => (other.view?.vector.get(id) ?? 0) > count);
    return <span key={id} class={lags ? "lags" : ""}>{`${id}:${count}`}</span>;
  });
  return [name, ...counters];
}

/** Draws an arc for each link. Coordinates are percentages of the box, because its height depends on the cards. */
function Links(props: StageProps): ComponentChildren {
  const { frame, onLink } = props;
  const box = useRef<SVGSVGElement>(null);
  // Draw once more after the first layout, because the messages are placed in pixels and need the box's size.
  const [, setMeasured] = useState(false);
  useLayoutEffect(() => setMeasured(true), []);
  const ids = frame.nodes.map(({ id }) => id);
  const yOf = (id: NodeId): number => ((ids.indexOf(id) + 0.5) * 100) / ids.length;
  const bulge = (a: NodeId, b: NodeId): number => {
    return (85 * Math.abs(ids.indexOf(a) - ids.indexOf(b))) / (ids.length - 1);
  };
  const along = (from: NodeId, to: NodeId, part: number) => ({
    x: 100 - 4 * part * (1 - part) * bulge(from, to),
    y: yOf(from) + (yOf(to) - yOf(from)) * part,
  });
  const links = ids.flatMap((a, i) => {
    return ids.slice(i + 1).map((b) => ({ a, b, isCut: !frame.isLinked(a, b) }));
  });
  const origin = { x: 0, y: 0 };
  return (
    <svg class="wires" ref={box} aria-hidden="true">
      <svg viewBox="0 0 100 100" preserveAspectRatio="none">
        {links.map(({ a, b, isCut }) => {
          const d = `M100 ${yOf(a)}Q${100 - 2 * bulge(a, b)} ${(yOf(a) + yOf(b)) / 2} 100 ${yOf(b)}`;
          return (
            <g key={d}>
              <path class={isCut ? "wire cut" : "wire"} d={d} />
              {onLink !== undefined && <path class="grip" d={d} onClick={() => onLink(a, b)} />}
            </g>
          );
        })}
      </svg>
      {links
        .filter(({ isCut }) => isCut)
        .map(({ a, b }) => (
          <svg key={a + b} class="on-wire" x={`${along(a, b, 0.5).x}%`} y={`${along(a, b, 0.5).y}%`}>
            <Cross at={origin} size={4} />
          </svg>
        ))}
      <Messages
        {...props}
        placeOf={({ flight: { from, to, arrivesMs }, part }) => {
          const { x, y } = along(from, to, arrivesMs === undefined ? part / 2 : part);
          return { x: (x * (box.current?.clientWidth ?? 0)) / 100, y: (y * (box.current?.clientHeight ?? 0)) / 100 };
        }}
      />
    </svg>
  );
}

/** Whether two replicas that cannot reach each other have both accepted edits since `sinceMs`. */
export function isEditedApart(frame: Frame, sinceMs: number): boolean {
  const served = frame.operations.filter(({ atMs, response }) => {
    return atMs > sinceMs && response?.isServed === true;
  });
  const nodes = [...new Set(served.map(({ node }) => node))];
  return nodes.some((a) => nodes.some((b) => frame.isCut(a, b)));
}
