/** How many nodes have received the latest event, and how many know which members are alive. */

import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import type { PanelProps } from "../display.ts";
import { accurate, type GossipView, hasEvent, informed } from "./view.ts";

const SPAN_MS = 3_000;
const POINTS = 30;
const WIDTH = 300;
const HEIGHT = 60;

const SHARES = [
  {
    title: "have the latest event",
    of: (frame: Frame<GossipView>) => (hasEvent(frame) ? informed(frame) : []),
  },
  { title: "have the right list of members", of: accurate },
] as const;

export function GossipPanel({ frame }: PanelProps<GossipView>): ComponentChildren {
  const moments = Array.from({ length: POINTS + 1 }, (_, i) => {
    return frame.at(Math.max(0, frame.atMs - SPAN_MS + (i / POINTS) * SPAN_MS));
  });
  return (
    <section class="card shares" aria-label="Nodes">
      <h2>The last three seconds</h2>
      {SHARES.map(({ title, of }) => (
        <figure key={title}>
          <figcaption>
            <b>{`${of(frame).length} of ${frame.running.length}`}</b> {title}
          </figcaption>
          <svg viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
            <polyline points={pointsOf(moments, of)} />
          </svg>
        </figure>
      ))}
    </section>
  );
}

function pointsOf(
  moments: readonly Frame<GossipView>[],
  of: (frame: Frame<GossipView>) => readonly unknown[],
): string {
  const points = moments.map((then, i) => {
    const share = of(then).length / Math.max(1, then.running.length);
    return `${(i / POINTS) * WIDTH},${(1 - share) * (HEIGHT - 2) + 1}`;
  });
  return points.join(" ");
}
