/** A line chart with the time of day on its x axis. Its legend shows each line's value at a selected moment. */

import type { ComponentChildren } from "preact";

import { timeTicks, valueTicks } from "./axes.ts";
import { duration } from "./format.ts";
import { SAMPLE_MS } from "./monitor.ts";

export interface Line {
  readonly name: string;
  readonly points: readonly { readonly atMs: number; readonly value: number }[];
  readonly limit?: number | undefined;
}

/** The time range of a chart: the last `seconds` before `nowMs`. The selected moment is `agoMs` before `nowMs`. */
interface Span {
  readonly nowMs: number;
  readonly agoMs: number;
  readonly seconds: number;
}

interface ChartProps {
  readonly title: string;
  /** Formats a value with its unit. */
  readonly format: (value: number) => string;
  readonly lines: readonly Line[];
  readonly span: Span;
}

/** Points further apart than this are not connected, because the node was not running between them. */
const GAP_MS = 15_000;
/** Number of line styles in the style sheet. */
const STYLES = 6;

export function Chart({ title, format, lines, span }: ChartProps): ComponentChildren {
  const { nowMs, agoMs, seconds } = span;
  const top = Math.max(0, ...lines.flatMap(({ points }) => points.map(({ value }) => value)));
  const ticks = valueTicks(top);
  const chosenOf = ({ points }: Line): string => {
    const last = points.findLast(({ atMs }) => atMs <= nowMs - agoMs);
    return last === undefined || nowMs - agoMs - last.atMs > GAP_MS ? "–" : format(last.value);
  };
  return (
    <figure>
      <figcaption>{title}</figcaption>
      <svg role="img" aria-label={`${title}: up to ${format(top)} in ${duration(1000 * seconds)}`}>
        <Axes ticks={ticks} format={format} span={span} />
        <svg viewBox={`0 0 ${seconds} 100`} preserveAspectRatio="none">
          {lines.map((line, i) => (
            <path key={line.name} class={`line${i % STYLES}`} d={outline(line, ticks.at(-1)!, span)} />
          ))}
          {agoMs > 0 && <path d={`M${seconds - agoMs / 1000} 0V100`} />}
        </svg>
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

interface AxesProps extends Pick<ChartProps, "format" | "span"> {
  readonly ticks: readonly number[];
}

/**
 * Draws the axes. Positions are percentages of the plot instead of scaled units, so that the labels keep their size at
 * any width.
 */
function Axes({ ticks, format, span: { nowMs, seconds } }: AxesProps): ComponentChildren {
  const fromMs = nowMs - 1000 * seconds;
  return (
    <>
      {ticks.map((value) => {
        const y = `${100 - (100 * value) / ticks.at(-1)!}%`;
        return (
          <g key={value} class="value-axis">
            <line x2="100%" y1={y} y2={y} />
            <text x="-6" y={y}>
              {value === 0 ? "0" : format(value)}
            </text>
          </g>
        );
      })}
      {timeTicks(fromMs, nowMs).map((atMs) => {
        const x = `${(atMs - fromMs) / 10 / seconds}%`;
        return (
          <g key={atMs} class="time-axis">
            <line x1={x} x2={x} y2="104%" />
            <text x={x} y="100%" dy="17">
              {new Date(atMs).toTimeString().slice(0, 5)}
            </text>
          </g>
        );
      })}
    </>
  );
}

/**
 * Returns a line's SVG path. Each segment starts one sampling interval before its first sample, so that even a single
 * sample is visible.
 */
function outline({ points }: Line, top: number, { nowMs, seconds }: Span): string {
  const xOf = (atMs: number): string => Math.max(0, seconds - (nowMs - atMs) / 1000).toFixed(1);
  const steps = points.map(({ atMs, value }, i) => {
    const y = (100 - (100 * value) / top).toFixed(1);
    const isFirst = atMs - (points[i - 1]?.atMs ?? 0) > GAP_MS;
    return `${isFirst ? `M${xOf(atMs - SAMPLE_MS)} ${y}` : ""}L${xOf(atMs)} ${y}`;
  });
  return steps.join("");
}
