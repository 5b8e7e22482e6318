/**
 * The space-time diagram (Lamport 1978), with each event's vector clock. One event is selected ("marked"), by default
 * the latest. Every other event shows whether it happened before the selected one, after it, or concurrently.
 */

import type { NodeId } from "@quorate/kernel";
import { stepText } from "@quorate/subjects/vector-clocks";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import type { Frame } from "../../play/frame.ts";
import { History, type Point } from "./history.ts";
import { isEvent, MESSAGE, place, type Placed, type Relation, vectorText } from "./layout.ts";
import { Lines } from "./lines.tsx";

const STEPS: { readonly [key: string]: number } = { ArrowLeft: -1, ArrowRight: 1 };

export function Diagram({ frame }: { readonly frame: Frame }): ComponentChildren {
  const [chosen, choose] = useState<number>();
  const scroller = useRef<HTMLDivElement>(null);
  const [[width, height], setSize] = useState([0, 0]);
  // Measure the diagram's box after every render. It gets whatever space the legend and the table of stored values
  // leave, and that table grows with the number of concurrent values (siblings).
  useLayoutEffect(() => {
    const { clientWidth, clientHeight } = scroller.current!;
    if (clientWidth !== width || clientHeight !== height) setSize([clientWidth, clientHeight]);
  });
  const row = height / frame.nodes.length;
  const points = History.of(frame);
  const events = points.filter((point) => isEvent(frame, point));
  const marked = events.find(({ index }) => index === chosen) ?? events.at(-1);
  const yOf = (node: NodeId) => (frame.nodes.findIndex(({ id }) => id === node) + 0.5) * row;
  const placed = place(frame, points, marked, yOf);
  const whole = Math.max(width, (placed.at(-1)?.x ?? 0) + MESSAGE + 8);
  useLayoutEffect(() => scroller.current!.scrollTo(whole, 0), [whole, width, points.at(-1)?.index]);
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = STEPS[event.key];
    if (step === undefined || marked === undefined) return;
    // Claim the arrow key, or the page would also use it to move through time.
    event.preventDefault();
    const { index } = events[events.indexOf(marked) + step] ?? marked;
    scroller.current!.querySelector<HTMLElement>(`[data-event="${index}"]`)!.focus();
  };
  return (
    <>
      <div class="space-time">
        <div class="names" aria-hidden="true">
          {frame.nodes.map(({ id }) => (
            <b key={id}>{id}</b>
          ))}
        </div>
        <div
          ref={scroller}
          class="scroller"
          role="group"
          aria-label="Events. The left and right arrow keys mark another one"
          onKeyDown={onKeyDown}
        >
          <Lines frame={frame} placed={placed} yOf={yOf} width={whole} row={row} />
          {placed.map((each) => (
            <Mark key={each.point.index} frame={frame} placed={each} onChoose={choose} />
          ))}
        </div>
      </div>
      <Key frame={frame} marked={marked} placed={placed} />
    </>
  );
}

interface MarkProps {
  readonly frame: Frame;
  readonly placed: Placed;
  readonly onChoose: (index: number) => void;
}

function Mark({ frame, placed: { point, relation, x, y }, onChoose }: MarkProps) {
  const { event, index } = point;
  const style = { left: `${x}px`, top: `${y}px` };
  if (event === undefined || relation === "undone") {
    return (
      <span class="event" style={style}>
        <span class="written">{relation}</span>
        <Sign relation={relation} />
      </span>
    );
  }
  const peer = event.type === "send" ? event.to : point.cause?.node;
  const isArrowBelow = peer !== undefined && peer > point.node;
  return (
    <button
      type="button"
      class={`event ${relation}`}
      style={style}
      data-event={index}
      tabIndex={relation === "marked" ? 0 : -1}
      onClick={() => onChoose(index)}
      onFocus={() => onChoose(index)}
    >
      <span class="unseen">{`${relation}: ${event.node} ${stepText(event)} `}</span>
      {event.type === "write" && (
        <span class="written" aria-hidden="true">
          {event.value} <small>{`${event.wallMs} ms`}</small>
        </span>
      )}
      <Sign relation={relation} />
      <span class={isArrowBelow ? "stamp raised" : "stamp"}>{vectorText(frame, event)}</span>
    </button>
  );
}

const CIRCLE = "M-5.5 0a5.5 5.5 0 1 0 11 0a5.5 5.5 0 1 0-11 0";
const DIAMOND = "M0-8l8 8l-8 8l-8-8z";

/**
 * The SVG shape for each relation to the selected event. The triangles for past and future point away from that event.
 */
const SIGNS: { readonly [R in Relation]: string } = {
  marked: DIAMOND,
  past: "M6-6.5v13l-12-6.5z",
  future: "M-6-6.5v13l12-6.5z",
  concurrent: CIRCLE,
  equal: DIAMOND,
  undone: CIRCLE,
  crash: "M-5-5l10 10m0-10l-10 10",
};

function Sign({ relation }: { readonly relation: Relation }): ComponentChildren {
  return (
    <svg class={`sign ${relation}`} viewBox="-10 -10 20 20" aria-hidden="true">
      <path d={SIGNS[relation]} />
    </svg>
  );
}

interface KeyProps {
  readonly frame: Frame;
  readonly marked: Point | undefined;
  readonly placed: readonly Placed[];
}

function Key({ frame, marked, placed }: KeyProps): ComponentChildren {
  if (marked === undefined) return <p class="key">There are no events yet.</p>;
  const count = (relation: Relation) => placed.filter((each) => each.relation === relation).length;
  const isComplete = placed[0]!.point.index === 0;
  const entry = (relation: Relation, text: string) => (
    <span>
      <Sign relation={relation} />
      {isComplete ? `${count(relation)} ${text}` : text}
    </span>
  );
  return (
    <p class="key">
      <b>
        <Sign relation="marked" />
        {`${marked.node} ${stepText(marked.event!)} ${vectorText(frame, marked.event!)}`}
      </b>
      {entry("past", "in its past")}
      {entry("concurrent", "concurrent")}
      {entry("future", "in its future")}
      {count("equal") > 0 && entry("equal", "with the same vector")}
    </p>
  );
}
