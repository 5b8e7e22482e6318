/** A chart of how an event or a suspicion spreads by gossip: the number of nodes that know of it, over time. */

import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import type { StageProps } from "../display.ts";
import { outlineOf } from "./marks.tsx";
import { SAMPLES, spreadOf } from "./spread.ts";
import { topicOf } from "./topic.ts";
import type { GossipView } from "./view.ts";

interface CurveProps extends Pick<StageProps, "width" | "height"> {
  readonly frame: Frame<GossipView>;
}

/** The margins around the plot in pixels, which hold the axis labels. */
const MARGIN = { left: 50, right: 12, top: 8, bottom: 32 };
/** A curve is marked with its symbol at every tenth sample, and at its end. */
const MARKED = 10;

export function Curve({ frame, width, height }: CurveProps): ComponentChildren {
  const { spanMs, tickMs, counts } = spreadOf(frame);
  const total = frame.nodes.length;
  const [left, right, bottom] = [MARGIN.left, width - MARGIN.right, height - MARGIN.bottom];
  const x = (share: number): number => left + share * (right - left);
  const y = (count: number): number => bottom - (count / total) * (bottom - MARGIN.top);
  const ticks = Array.from({ length: spanMs / tickMs + 1 }, (_, i) => i * tickMs);
  const since = `seconds since the ${topicOf(frame).type === "event" ? "event" : "fault"}`;
  return (
    <svg class="curve" width={width} height={height} role="img" aria-label={`Nodes over ${since}`}>
      {[0, Math.round(total / 2), total].map((count) => (
        <g key={count}>
          <line class={count === 0 ? "axis" : ""} x1={left} x2={right} y1={y(count)} y2={y(count)} />
          <text x={left - 5} y={y(count) + 4} text-anchor="end">
            {count.toLocaleString("en")}
          </text>
        </g>
      ))}
      {ticks.map((ms) => (
        <g key={ms} transform={`translate(${x(ms / spanMs)} ${bottom})`}>
          <line class="axis" y1={ms === 0 ? MARGIN.top - bottom : 0} y2="4" />
          <text y="16" text-anchor="middle">
            {ms / 1_000}
          </text>
        </g>
      ))}
      <text x={x(0.5)} y={height - 3} text-anchor="middle">
        {since}
      </text>
      <text transform={`translate(10 ${y(total / 2)}) rotate(-90)`} text-anchor="middle">
        nodes
      </text>
      {[...counts].map(([belief, samples]) => {
        const points = samples.map((count, i) => [x(i / SAMPLES), y(count)] as const);
        const marked = points.filter((_, i) => (i % MARKED === 0 || i === points.length - 1) && samples[i]! > 0);
        const marks = marked.map((point) => `M${point.join(" ")}${outlineOf(belief, 3.5)}`);
        return (
          <g key={belief}>
            <polyline class={belief} points={points.join(" ")} />
            <path class={`mark ${belief}`} d={marks.join("")} />
          </g>
        );
      })}
    </svg>
  );
}
