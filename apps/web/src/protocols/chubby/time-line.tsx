/**
 * The Chubby picture: one timeline with the cell's replicas, each client's leases, the lock and the file server. It
 * extends far enough into the future to show where the leases expire.
 */

import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import { NodeLabel } from "../../stage/node-button.tsx";
import type { StageProps } from "../display.ts";
import { type Axis, Bar } from "./bar.tsx";
import { stateAt } from "./grace.ts";
import { leasesOf } from "./leases.ts";
import { faultsOf, periodsOf } from "./periods.ts";
import { type Row, rowsOf } from "./rows.ts";
import { SessionLane, SIDE } from "./session-lane.tsx";
import { Writes } from "./writes.tsx";

/** The height in pixels of the time axis with its labels. */
const AXIS = 16;
/**
 * How far the timeline extends past the current moment. This is a little longer than a lease, so that each lease's
 * expiry is visible.
 */
const FUTURE_MS = 2_200;

export function TimeLine({ frame, width, height, selected, onSelect }: StageProps): ComponentChildren {
  const isNarrow = width < 520;
  const left = isNarrow ? 80 : 118;
  const length = width - left - 12;
  const spanMs = isNarrow ? 7_000 : 8_000;
  const fromMs = Math.max(0, frame.atMs + FUTURE_MS - spanMs);
  const x = (ms: number): number => Math.min(1, Math.max(0, (ms - fromMs) / spanMs)) * length;
  const axis = { atMs: frame.atMs, fromMs, x };
  const { rows, bottom } = rowsOf(frame, height - AXIS - 1);
  const hasFileServer = frame.settings["fileServer"] === 1;
  return (
    <div class="leases">
      <div class="names" style={{ width: `${left - 4}px`, height: `${bottom}px` }}>
        {rows.map((row) => (
          <Name key={row.y} frame={frame} row={row} selected={selected} {...(onSelect && { onSelect })} />
        ))}
      </div>
      <svg width={length} height={bottom + AXIS} aria-hidden="true">
        <marker id="lease-head" overflow="visible" orient="auto" markerUnits="userSpaceOnUse">
          <path d="M0 0l-6-2.5v5z" />
        </marker>
        <marker id="lease-loss" overflow="visible" markerUnits="userSpaceOnUse">
          <path d="M-2.5-2.5l5 5m0-5l-5 5" />
        </marker>
        <rect class="future" x={x(frame.atMs)} width={length - x(frame.atMs)} height={bottom} />
        <Seconds axis={axis} spanMs={spanMs} bottom={bottom} />
        {rows.map((row) => (
          <Lane key={row.y} frame={frame} axis={axis} row={row} />
        ))}
        {hasFileServer && <Writes frame={frame} axis={axis} rows={rows} />}
      </svg>
    </div>
  );
}

interface NameProps extends Pick<StageProps, "frame" | "selected" | "onSelect"> {
  readonly row: Row;
}

function Name({ frame, row: { id, y, height }, ...selection }: NameProps): ComponentChildren {
  const place = (top: number, size: number) => ({ top: `${top}px`, height: `${size - 2}px` });
  if (id === undefined) return <p style={place(y + 1, height)}>lock</p>;
  const { masters, clients } = leasesOf(frame);
  const sessions = clients.get(id);
  if (sessions === undefined) {
    const role = masters.has(id) ? (masters.get(id)!.at(frame.atMs) === undefined ? "replica" : "master") : "files";
    return (
      <div style={place(y + 1, height)}>
        <NodeLabel frame={frame} id={id} role={role} {...selection} />
      </div>
    );
  }
  const side = height * SIDE;
  return (
    <>
      <p style={place(y, side)}>at master</p>
      <div style={place(y + height - side, side + 2)}>
        <NodeLabel frame={frame} id={id} role={stateAt(sessions, frame.atMs)} {...selection} />
      </div>
    </>
  );
}

function Seconds({
  axis,
  spanMs,
  bottom,
}: {
  readonly axis: Axis;
  readonly spanMs: number;
  readonly bottom: number;
}): ComponentChildren {
  const first = Math.floor(axis.fromMs / 1_000) + 1;
  const nowX = axis.x(axis.atMs);
  const seconds = Array.from({ length: spanMs / 1_000 }, (_, i) => first + i);
  return (
    <g class="seconds">
      {seconds.map((second) => {
        const x = axis.x(second * 1_000);
        const hasRoom = Math.abs(x - nowX) > 28 && x > 12 && x < axis.x(Infinity) - 14;
        return (
          <g key={second}>
            <path d={`M${x} 0V${bottom}`} />
            {hasRoom && <text x={x} y={bottom + AXIS / 2 + 1}>{`${second} s`}</text>}
          </g>
        );
      })}
      <path class="now" d={`M${nowX} 0V${bottom + 2}`} />
      <text class="now" x={Math.max(14, nowX)} y={bottom + AXIS / 2 + 1}>
        now
      </text>
    </g>
  );
}

interface LaneProps {
  readonly frame: Frame;
  readonly axis: Axis;
  readonly row: Row;
}

function Lane({ frame, axis, row: { id, y, height } }: LaneProps): ComponentChildren {
  const { masters, clients, holders } = leasesOf(frame);
  const { fromMs, atMs } = axis;
  const band = { axis, y: y + 2, height: height - 4 };
  if (id === undefined) {
    return periodsOf(holders.between(fromMs, atMs), atMs).map(({ value: { client, generation }, ...period }) => (
      <Bar
        key={period.fromMs}
        {...band}
        {...period}
        look="held"
        labels={[
          `${client} holds it, sequencer ${generation}`,
          `${client}, sequencer ${generation}`,
          `${client} #${generation}`,
          client,
        ]}
      />
    ));
  }
  if (clients.has(id)) return <SessionLane frame={frame} axis={axis} client={id} y={y} height={height} />;
  return (
    <g>
      {periodsOf(masters.get(id)?.between(fromMs, atMs) ?? [], atMs).map(({ value, ...period }) => (
        <Bar key={period.fromMs} {...band} {...period} look="master" labels={[`master, epoch ${value}`, "master"]} />
      ))}
      {faultsOf(frame, id, fromMs).map(({ value, ...period }) => (
        <Bar key={`${value}${period.fromMs}`} {...band} {...period} look="fault" labels={[value]} />
      ))}
    </g>
  );
}
