/**
 * Draws the writes that the file server has received, each with its sequencer. A write from a former lock holder also
 * gets an arrow from its sender.
 */

import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import { type Axis, CHARACTER, Flag } from "./bar.tsx";
import { leasesOf } from "./leases.ts";
import type { Row } from "./rows.ts";

interface WritesProps {
  readonly frame: Frame;
  readonly axis: Axis;
  /** The timeline's rows. The last row is the file server's. */
  readonly rows: readonly Row[];
}

export function Writes({ frame, axis, rows }: WritesProps): ComponentChildren {
  const { y, height } = rows.at(-1)!;
  const marks = leasesOf(frame).writes.flatMap(({ atMs, client, generation, isAccepted }, i, all) => {
    if (atMs <= axis.fromMs || atMs > axis.atMs) return [];
    const isStale = !isAccepted || generation < (all[i - 1]?.generation ?? 0);
    const text = isAccepted ? `✓${generation}${isStale ? " stale!" : ""}` : `✕${generation} rejected`;
    return [{ x: axis.x(atMs), client, isStale, text }];
  });
  const stale = marks.filter(({ isStale }) => isStale);
  const isCovered = (x: number): boolean =>
    stale.some((each) => x > each.x - 20 && x < each.x + (each.text.length + 1) * CHARACTER);
  return marks.map(({ x, client, isStale, text }, i) => {
    if (!isStale && isCovered(x)) return null;
    const from = rows.find(({ id }) => id === client)!;
    return (
      <g key={i}>
        {isStale && <path class="stale-write" d={`M${x} ${from.y + from.height}V${y + 2}m-3.5-6l3.5 6l3.5-6`} />}
        <Flag x={x - 7} y={y + height / 2} look={isStale ? "bad" : "good"} text={text} />
      </g>
    );
  });
}
