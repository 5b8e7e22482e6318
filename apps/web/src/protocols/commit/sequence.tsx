/** The sequence diagram of one transaction: a lifeline for each node, with its messages, states and writes. */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

import { NodeLabel } from "../../stage/node-button.tsx";
import type { StageProps } from "../display.ts";
import { type Arrow, type Box, Layout } from "./layout.ts";
import { type Phase, PHASES } from "./names.ts";
import { shownTransaction, type Transaction } from "./transactions.ts";

/** A protocol's phases, each with its text in the legend. */
export type Phases = readonly (readonly [Phase, string])[];

/**
 * The minimum width in pixels of a node's column, which the state names need. If the columns do not fit, the diagram
 * zooms out a little, and then scrolls.
 */
const COLUMN = 78;
const MIN_ZOOM = 0.86;
const SCROLLBAR = 12;
/** How many pixels the lifelines continue below the last event. */
const TAIL = 14;
/** The combined height in pixels of the node labels, the lifelines' tail and the legend. */
const FIXED = 85;
/** In columns narrower than this many pixels, "pre-committed" is abbreviated. */
const WIDE = 115;

export function Sequence(props: StageProps & { readonly phases: Phases }): ComponentChildren {
  const { frame, width, height, selected, onSelect, phases } = props;
  const transaction = shownTransaction(frame);
  const layout = transaction && fitted(frame, transaction, height - FIXED);
  const column = Math.max(COLUMN, Math.floor((width - SCROLLBAR) / frame.nodes.length));
  const x = (node: NodeId): number => (frame.nodes.findIndex(({ id }) => id === node) + 0.5) * column;
  const zoom = Math.min(1, Math.max(MIN_ZOOM, (width - SCROLLBAR) / (column * frame.nodes.length)));
  const size = { width: column * frame.nodes.length, height: (layout?.height ?? 0) + TAIL };
  return (
    <div class="sequence">
      <div
        class="sheet"
        style={{ zoom: `${zoom}` }}
        role="group"
        aria-label="Sequence diagram"
        tabIndex={0}
        ref={(sheet) => follow(sheet, size.height)}
      >
        <div class="heads" style={{ width: `${size.width}px` }}>
          {frame.nodes.map((node) => (
            <NodeLabel
              key={node.id}
              frame={frame}
              id={node.id}
              role={roleOf(node.id, transaction)}
              selected={selected}
              {...(onSelect && { onSelect })}
            />
          ))}
        </div>
        {layout === undefined ? (
          <p class="hint">No transaction has begun.</p>
        ) : (
          <Drawing
            layout={layout}
            isWide={column >= WIDE}
            x={x}
            onOpen={props.onOpen && ((arrow) => open(props, arrow))}
            {...size}
          />
        )}
      </div>
      <Legend phases={phases} boxes={layout?.boxes ?? []} />
    </div>
  );
}

/** Opens the message that an arrow stands for. */
function open({ frame, display, onOpen }: StageProps, { from, to, name, sentMs }: Arrow): void {
  const flight = frame.flights(sentMs - 1).find((each) => {
    return each.from === from && each.to === to && display.explain(each.message)[0] === name;
  });
  if (flight !== undefined) onOpen?.(flight);
}

/** Lays out the diagram with the steepest arrows that still let it fit into `height`. */
function fitted(frame: StageProps["frame"], transaction: Transaction, height: number): Layout {
  for (const slope of [44, 24]) {
    const layout = new Layout(frame, transaction, slope);
    if (layout.height <= height) return layout;
  }
  return new Layout(frame, transaction, 13);
}

/**
 * Scrolls to the latest event when the diagram's size has changed. Otherwise it leaves the reader's scroll position
 * alone.
 */
function follow(sheet: HTMLElement | null, height: number): void {
  const size = `${height} in ${sheet?.clientHeight}`;
  if (sheet === null || sheet.dataset["size"] === size) return;
  sheet.dataset["size"] = size;
  sheet.scrollTop = sheet.scrollHeight;
}

function roleOf(node: NodeId, transaction: Transaction | undefined): string {
  if (node === transaction?.coordinator) return "coordinator";
  return transaction?.participants.includes(node) === true ? "participant" : "idle";
}

interface DrawingProps {
  readonly layout: Layout;
  readonly isWide: boolean;
  readonly onOpen: ((arrow: Arrow) => void) | undefined;
  readonly x: (node: NodeId) => number;
  readonly width: number;
  readonly height: number;
}

function Drawing({ layout, isWide, onOpen, x, width, height }: DrawingProps): ComponentChildren {
  const label = (name: string): string => (name === "pre-committed" && !isWide ? "pre-comm." : name);
  const { arrows, boxes, rules, lifelines } = layout;
  return (
    <div class="drawing" style={{ width: `${width}px`, height: `${height}px` }}>
      <svg width={width} height={height} aria-hidden="true">
        {[...lifelines].flatMap(([node, stretches]) =>
          stretches.map(({ y, look }, i) => (
            <path
              key={`${node}.${i}`}
              class={`lifeline ${look}`}
              d={`M${x(node)} ${y}V${stretches[i + 1]?.y ?? height}`}
            />
          )),
        )}
        {arrows.map((arrow, i) => (
          <Message
            key={i}
            arrow={arrow}
            onOpen={onOpen}
            label={label(arrow.name)}
            fromX={x(arrow.from)}
            toX={x(arrow.to)}
          />
        ))}
      </svg>
      {rules.map(({ y, text, isFault }) => (
        <p key={y} class={isFault ? "rule fault" : "rule"} style={{ top: `${y}px` }}>
          <span>{text}</span>
        </p>
      ))}
      {boxes.map((box) => (
        <State key={`${box.node}.${box.y}`} box={box} label={label(box.state)} x={x(box.node)} />
      ))}
    </div>
  );
}

interface MessageProps extends Pick<DrawingProps, "onOpen"> {
  readonly arrow: Arrow;
  readonly label: string;
  readonly fromX: number;
  readonly toX: number;
}

function Message({ arrow, onOpen, label, fromX, toX }: MessageProps): ComponentChildren {
  const { name, y, endY, part, isLost, isNamed, count } = arrow;
  const side = Math.sign(toX - fromX);
  const [dx, dy] = [toX - side * (isLost ? 16 : 3) - fromX, endY - y];
  const end = `translate(${fromX + dx * part} ${y + dy * part})`;
  return (
    <g class={`sent phase-${PHASES[name]}${isLost ? " lost" : ""}`} onPointerDown={() => onOpen?.(arrow)}>
      {onOpen && <path class="handle" d={`M${fromX} ${y}l${dx * part} ${dy * part}`} />}
      <path class="shaft" d={`M${fromX} ${y}l${dx * part} ${dy * part}`} />
      {isLost ? (
        <path class="loss" transform={end} d="M-4-4l8 8m0-8l-8 8" />
      ) : (
        <path transform={`${end} rotate(${(Math.atan2(dy, dx) * 180) / Math.PI})`} d="M1 0l-8-3.5v7z" />
      )}
      {isNamed && (
        <text x={fromX + side * 7} y={y - 3} text-anchor={side > 0 ? "start" : "end"}>
          {count > 1 ? `${label} ×${count}` : label}
        </text>
      )}
    </g>
  );
}

const WRITES = {
  forced: "waits for disk",
  unforced: "saved later",
  unsynced: "not on disk yet",
  lost: "lost",
} as const;

interface StateProps {
  readonly box: Box;
  readonly label: string;
  readonly x: number;
}

function State({ box, label, x }: StateProps): ComponentChildren {
  const { node, state, y, write } = box;
  const text = `${node}: ${state}${write === undefined ? "" : `, ${WRITES[write]}`}`;
  return (
    <span
      class={`state phase-${PHASES[state]} ${write ?? ""}`}
      style={{ left: `${x}px`, top: `${y}px` }}
      role="img"
      aria-label={text}
      title={text}
    >
      {write !== undefined && <Disk write={write} />}
      {label}
    </span>
  );
}

function Disk({ write }: { readonly write: keyof typeof WRITES }): ComponentChildren {
  return (
    <svg class={`disk ${write}`} viewBox="0 0 11 13" aria-hidden="true">
      <path d="M1 3v7a4.5 2 0 0 0 9 0V3" />
      <ellipse cx="5.5" cy="3" rx="4.5" ry="2" />
    </svg>
  );
}

interface LegendProps {
  readonly phases: Phases;
  readonly boxes: readonly Box[];
}

/** The legend. It always lists forced writes, and the other kinds of write only while the diagram contains them. */
function Legend({ phases, boxes }: LegendProps): ComponentChildren {
  const others = (["unforced", "unsynced", "lost"] as const).filter((kind) =>
    boxes.some(({ write }) => write === kind),
  );
  return (
    <p class="key">
      {phases.map(([phase, text]) => (
        <span key={phase} class={`phase-${phase}`}>
          {`→ ${text}`}
        </span>
      ))}
      <span>
        <i /> in doubt
      </span>
      {(["forced", ...others] as const).map((write) => (
        <span key={write} class={write}>
          <Disk write={write} /> {WRITES[write]}
        </span>
      ))}
    </p>
  );
}
