/**
 * Draws one client's session as in figure 2 of Burrows 2006: the master's leases above, the client's below, and the
 * KeepAlives between them.
 */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import { type Axis, Bar, CHARACTER, Flag } from "./bar.tsx";
import { cacheOf } from "./cache.ts";
import { type Grace, gracePeriods } from "./grace.ts";
import { KeepAlives } from "./keep-alives.tsx";
import { type Lease, leasesOf } from "./leases.ts";
import { faultsOf } from "./periods.ts";
import type { CellView } from "./view.ts";

interface LaneProps {
  readonly frame: Frame;
  readonly axis: Axis;
  readonly client: NodeId;
  readonly y: number;
  readonly height: number;
}

/**
 * The master's leases and the client's leases each get this fraction of the lane's height. Successive leases overlap in
 * time, so they are drawn in two alternating rows.
 */
export const SIDE = 0.35;
/** The distance in pixels from the bottom of the lane to the middle of the labels below it. */
const BELOW = 6;

export function SessionLane({ frame, axis, client, y, height }: LaneProps): ComponentChildren {
  const sessions = leasesOf(frame).clients.get(client)!;
  const side = height * SIDE;
  const [top, bottom] = [y + side, y + height - side];
  const ended = sessions.endTimes.filter((ms) => ms <= axis.atMs);
  const { paths, stale } = cacheOf(frame as Frame<CellView>, client); // Safe: this is a Chubby run.
  return (
    <g>
      <path class="divider" d={`M0 ${y - 2}H${axis.x(Infinity)}`} />
      {faultsOf(frame, client, axis.fromMs).map(({ value, ...period }) => (
        <Bar
          key={period.fromMs}
          axis={axis}
          {...period}
          y={top + 1}
          height={bottom - top - 3}
          look="fault"
          labels={[value]}
        />
      ))}
      <Staggered axis={axis} leases={sessions.atMaster} letter="M" y={y} height={side} />
      {ended.map((ms) => (
        <Flag key={ms} x={axis.x(ms)} y={y + side / 2} look="bad" text={endText(sessions.atMaster, ms, axis)} />
      ))}
      {gracePeriods(sessions, axis.atMs).map((grace) => (
        <GracePeriod key={grace.fromMs} axis={axis} grace={grace} y={bottom} height={side} />
      ))}
      <Staggered axis={axis} leases={sessions.atClient} letter="C" y={bottom} height={side} />
      {paths.length > 0 && (
        <Flag
          x={axis.x(Infinity)}
          y={y + height + BELOW}
          anchor="end"
          look={stale.length > 0 ? "bad" : "quiet"}
          text={stale.length > 0 ? `stale in cache: ${stale.join(" ")}` : `cache: ${paths.join(" ")}`}
        />
      )}
      <KeepAlives frame={frame} axis={axis} client={client} top={top} bottom={bottom} />
    </g>
  );
}

function GracePeriod({
  axis,
  grace,
  y,
  height,
}: Pick<LaneProps, "axis" | "y" | "height"> & { readonly grace: Grace }): ComponentChildren {
  const { fromMs, endMs, result, hasJeopardy } = grace;
  const labels = hasJeopardy
    ? ["jeopardy: grace period", "grace period", "grace"]
    : ["relies on an ended lease", "no lease"];
  const flag = { x: axis.x(endMs), y: y + height + BELOW, text: result };
  return (
    <g>
      <Bar axis={axis} fromMs={fromMs} endMs={endMs} y={y} height={height} look="grace" labels={labels} />
      {result === "safe" && <Flag {...flag} look="good" />}
      {result === "expired" && <Flag {...flag} look="bad" anchor="end" />}
    </g>
  );
}

/** Returns the longest "session ended" label that fits before the next session's first lease. */
function endText(leases: readonly Lease[], endMs: number, axis: Axis): string {
  const next = leases.find((lease) => lease.endMs > endMs && lease.fromMs <= axis.atMs);
  const room = axis.x(next?.fromMs ?? Infinity) - axis.x(endMs);
  return ["✕ session ended", "✕ ended"].find(({ length }) => length * CHARACTER < room) ?? "✕";
}

interface StaggeredProps extends Pick<LaneProps, "axis" | "y" | "height"> {
  readonly leases: readonly Lease[];
  readonly letter: "M" | "C";
}

function Staggered({ axis, leases, letter, y, height }: StaggeredProps): ComponentChildren {
  const shown = leases.filter(({ fromMs, endMs }) => fromMs <= axis.atMs && endMs > axis.fromMs);
  return shown.map(({ number, fromMs, endMs }) => {
    // Leases alternate between two rows, so this bar must end where the next lease in the same row begins.
    const nextMs = leases[number + 1]?.fromMs ?? Infinity;
    const name = `${letter}${number}`;
    return (
      <Bar
        key={number}
        axis={axis}
        fromMs={fromMs}
        endMs={nextMs <= axis.atMs ? Math.min(endMs, nextMs) : endMs}
        y={y + (((number + 1) % 2) * height) / 2}
        height={height / 2 - 1}
        look={letter === "M" ? "granted" : "counted"}
        labels={[`lease ${name}`, name]}
      />
    );
  });
}
