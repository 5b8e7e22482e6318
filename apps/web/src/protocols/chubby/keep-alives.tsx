/** Draws a client's KeepAlives and their replies as arrows between the client's leases and the master's. */

import type { NodeId } from "@quorate/kernel";
import type { CellVocabulary } from "@quorate/subjects/chubby";
import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import type { Flight } from "../../play/recording.ts";
import { type Axis, CHARACTER, Flag } from "./bar.tsx";
import { leasesOf } from "./leases.ts";
import { faultsOf } from "./periods.ts";

interface KeepAlivesProps {
  readonly frame: Frame;
  readonly axis: Axis;
  readonly client: NodeId;
  readonly top: number;
  readonly bottom: number;
}

/**
 * Extra slant of an arrow in pixels. A reply and the next KeepAlive are only milliseconds apart, so their arrows would
 * otherwise overlap.
 */
const SLANT = 5;

export function KeepAlives({ frame, axis, client, top, bottom }: KeepAlivesProps): ComponentChildren {
  const middle = (top + bottom) / 2;
  const arrows = frame.flights(axis.fromMs).flatMap((flight) => {
    const name = flight.from === client || flight.to === client ? nameOf(flight) : undefined;
    return name === undefined ? [] : [{ flight, name, x: axis.x(flight.sentMs) }];
  });
  const faults = faultsOf(frame, client, axis.fromMs);
  return arrows.map(({ flight, name, x }, i) => {
    const isCall = flight.from === client;
    const hasFailed = fails(frame, flight, isCall);
    const endX = axis.x(flight.arrivesMs ?? flight.sentMs);
    const line = isCall
      ? { x1: x + 2, y1: bottom, x2: endX + 2 + SLANT, y2: hasFailed ? middle : top }
      : { x1: x - SLANT, y1: top, x2: endX - 1, y2: hasFailed ? middle : bottom };
    // A KeepAlive reply and the call that follows it share one label, drawn to their right. The label is left out if it
    // would overlap the next arrow, or a bar that shows a fault.
    const reply = arrows[i - 1]?.flight.to === client ? arrows[i - 1]!.name : "";
    const label = reply || name;
    const labelX = line.x2 + (hasFailed ? 3 : 0);
    const labelEnd = labelX + label.length * CHARACTER + 8;
    const isCovered = faults.some(({ fromMs, endMs }) => axis.x(fromMs) < labelEnd && axis.x(endMs) > labelX);
    const isNamed = isCall && !isCovered && labelEnd < (arrows[i + 1]?.x ?? Infinity);
    return (
      <g key={`${flight.sentMs}.${i}`} class="keep-alive">
        <line {...line} marker-end={hasFailed ? "url(#lease-loss)" : "url(#lease-head)"} />
        {isNamed && <Flag x={labelX} y={middle} look="quiet" text={label} />}
      </g>
    );
  });
}

/**
 * Returns the label for a session message. It is empty for an ordinary lease renewal, and `undefined` for a message
 * that is not drawn.
 */
function nameOf(flight: Flight): string | undefined {
  const message = flight.message as CellVocabulary["Message"]; // Safe: this is a Chubby run.
  if (message.type === "call") return { keepAlive: "KeepAlive", begin: "new session" }[message.call.type as string];
  if (message.type !== "answer") return undefined;
  const { answer } = message;
  if (answer.type === "renewed") return answer.notices.length > 0 ? "invalidation" : "";
  if (answer.type === "refused" && answer.code === "expired") return "";
  return { begun: "", failover: "new epoch" }[answer.type as string];
}

/** Whether a message is lost, or a call reaches no master. */
function fails(frame: Frame, { to, arrivesMs }: Flight, isCall: boolean): boolean {
  if (arrivesMs === undefined) return true;
  return isCall && leasesOf(frame).masters.get(to)!.at(arrivesMs) === undefined;
}
