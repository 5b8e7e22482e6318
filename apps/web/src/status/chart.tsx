/** A line chart over time. Its legend has the values at a chosen moment. */

import type { ComponentChildren } from "preact";

export interface Line {
  readonly name: string;
  readonly points: readonly { readonly atMs: number; readonly value: number }[];
  readonly limit?: number | undefined;
}

/** The chart shows the `seconds` before `nowMs`; the chosen moment is `agoMs` before it. */
interface Span {
  readonly nowMs: number;
  readonly agoMs: number;
  readonly seconds: number;
}

interface ChartProps {
  readonly title: string;
  readonly format: (value: number) => string;
  readonly lines: readonly Line[];
  readonly span: Span;
}

/** Points that are further apart are not connected: the node did not run. */
const GAP_MS = 15_000;
/** Number of line styles in the style sheet. */
const STYLES = 6;

export function Chart({ title, format, lines, span }: ChartProps): ComponentChildren {
  const { nowMs, agoMs, seconds } = span;
  const top = Math.max(0, ...lines.flatMap(({ points }) => points.map(({ value }) => value)));
  const chosenOf = ({ points }: Line): string => {
    const last = points.findLast(({ atMs }) => atMs <= nowMs - agoMs);
    return last === undefined || nowMs - agoMs - last.atMs > GAP_MS ? "–" : format(last.value);
  };
  return (
    <figure>
      <figcaption>
        {title}
        <div class="hint">up to {format(top)}</div>
      </figcaption>
      <svg viewBox={`0 0 ${seconds} 100`} preserveAspectRatio="none" aria-hidden="true">
        {lines.map((line, i) => (
          <path key={line.name} class={`line${i % STYLES}`} d={outline(line, top || 1, span)} />
        ))}
        {agoMs > 0 && <path d={`M${seconds - agoMs / 1000} 0V100`} />}
      </svg>
      <ul class="row hint">
        {lines.map((line, i) => (
          <li key={line.name}>
            <svg viewBox="0 0 24 8" width="24" aria-hidden="true">
              <path class={`line${i % STYLES}`} d="M0 4H24" />
            </svg>
            {` ${line.name} `}
            <b>{chosenOf(line)}</b>
            {line.limit !== undefined && ` of ${format(line.limit)}`}
          </li>
        ))}
      </ul>
    </figure>
  );
}

function outline({ points }: Line, top: number, { nowMs, seconds }: Span): string {
  const steps = points.map(({ atMs, value }, i) => {
    const x = seconds - (nowMs - atMs) / 1000;
    const y = 98 - (value / top) * 94;
    return `${atMs - (points[i - 1]?.atMs ?? 0) > GAP_MS ? "M" : "L"}${x.toFixed(1)} ${y.toFixed(1)}`;
  });
  return steps.join("");
}
