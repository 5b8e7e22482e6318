/** Draws a period of time as a labelled bar on the timeline. */

import type { ComponentChildren } from "preact";

/** The horizontal scale of the time line. */
export interface Axis {
  /** `atMs` is the moment on screen, and `fromMs` is the time at the timeline's left edge. */
  readonly atMs: number;
  readonly fromMs: number;
  /** Converts a time to pixels from the left edge, clamped to the timeline's width. */
  x(ms: number): number;
}

interface BarProps {
  readonly axis: Axis;
  readonly fromMs: number;
  readonly endMs: number;
  readonly y: number;
  readonly height: number;
  readonly look: string;
  /** Alternative labels in order of preference. The first one that fits into the bar is shown. */
  readonly labels: readonly string[];
}

/** An upper bound for a character's width in pixels, used to estimate whether a label fits. */
export const CHARACTER = 6.6;

export function Bar({ axis, fromMs, endMs, y, height, look, labels }: BarProps): ComponentChildren {
  const x = axis.x(fromMs);
  const width = axis.x(endMs) - x;
  if (width <= 0) return null;
  const label = labels.find(({ length }) => length * CHARACTER + 12 <= width);
  return (
    <g class={`bar ${look}`}>
      <rect x={x} y={y} width={width} height={height} rx={3} />
      {label !== undefined && (
        <text x={x + 4} y={y + height / 2}>
          {label}
        </text>
      )}
    </g>
  );
}

interface FlagProps {
  readonly x: number;
  readonly y: number;
  readonly look: "good" | "bad" | "quiet";
  readonly text: string;
  readonly anchor?: "start" | "end";
}

/** Draws a short label next to a point on the timeline. */
export function Flag({ x, y, look, text, anchor = "start" }: FlagProps): ComponentChildren {
  if (x <= 0) return null;
  return (
    <text class={`flag ${look}`} x={anchor === "start" ? x + 3 : x - 3} y={y} text-anchor={anchor}>
      {text}
    </text>
  );
}
