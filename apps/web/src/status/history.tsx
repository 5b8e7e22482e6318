/**
 * The status page's history: charts of the metrics that the nodes sample, a slider for reading their values at any
 * moment, and all nodes' events.
 */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import { Chart, type Line } from "./chart.tsx";
import { decimal, duration, size } from "./format.ts";
import { type Monitor, SAMPLE_MS } from "./monitor.ts";
import type { Measure, MemberHistory } from "./reports.ts";

/** The charts cover the time since the first sample, but never less than this. */
const MIN_SECONDS = 120;
const STEP_SECONDS = SAMPLE_MS / 1000;

export function History({ monitor }: { readonly monitor: Monitor }): ComponentChildren {
  const { histories, nowMs, events } = monitor;
  const [chosenMs, choose] = useState<number | undefined>(undefined);
  const firstMs = Math.min(...histories.map(({ samples }) => samples[0]?.atMs ?? nowMs));
  // Round the span up to whole slider steps. A range input counts its steps from its minimum, so "now" would otherwise
  // be out of reach.
  const seconds = Math.max(MIN_SECONDS, STEP_SECONDS * Math.ceil((nowMs - firstMs) / SAMPLE_MS));
  const agoMs = Math.min(nowMs - (chosenMs ?? nowMs), 1000 * seconds);
  return (
    <>
      <section class="card">
        <h2>History</h2>
        <div class="charts">
          {chartsOf(histories).map((chart) => (
            <Chart key={chart.title} {...chart} span={{ nowMs, agoMs, seconds }} />
          ))}
        </div>
        <p class="row">
          <label for="moment">Show values at</label>
          <input
            id="moment"
            type="range"
            min={-seconds}
            max={0}
            step={STEP_SECONDS}
            value={-agoMs / 1000}
            onInput={({ currentTarget: { valueAsNumber: at } }) => choose(at === 0 ? undefined : nowMs + 1000 * at)}
          />
          <output for="moment" aria-live="off">
            {agoMs === 0 ? "now" : `${timeOf(nowMs - agoMs, nowMs)}, ${duration(agoMs)} ago`}
          </output>
        </p>
      </section>
      <section class="card">
        <h2>Events</h2>
        <ol id="events" tabIndex={0} aria-label="Events">
          {events.map(({ atMs, text }) => (
            <li key={`${atMs} ${text}`}>
              <time class="hint">{timeOf(atMs, nowMs)}</time> {text}
            </li>
          ))}
        </ol>
        {events.length === 0 && <p class="hint">Nothing has happened yet. Elections and failures will appear here.</p>}
      </section>
    </>
  );
}

function chartsOf(histories: readonly MemberHistory[]) {
  const ms = (value: number): string => `${decimal(value)} ms`;
  const rate = (value: number): string => `${decimal(value)}/s`;
  const byNode = (measure: Measure): readonly Line[] =>
    histories.map(({ name, samples, memoryBytes }) => ({
      name,
      points: samples.flatMap(({ atMs, [measure]: value }) => (value === null ? [] : { atMs, value })),
      limit: measure === "residentBytes" ? memoryBytes : undefined,
    }));
  const latency = [highest("median", byNode("medianMs")), highest("99th percentile", byNode("p99Ms"))];
  return [
    { title: "Log entries applied", format: rate, lines: byNode("entries") },
    { title: "Write latency on the slowest member", format: ms, lines: latency },
    { title: "Average disk sync time", format: ms, lines: byNode("syncMs") },
    { title: "Memory used", format: size, lines: byNode("residentBytes") },
  ];
}

/** Combines several lines into one that has their highest value in each sampling interval. */
function highest(name: string, lines: readonly Line[]): Line {
  const values = new Map<number, number>();
  for (const { atMs, value } of lines.flatMap(({ points }) => points)) {
    const interval = Math.floor(atMs / SAMPLE_MS) * SAMPLE_MS;
    values.set(interval, Math.max(value, values.get(interval) ?? 0));
  }
  const points = Array.from(values, ([atMs, value]) => ({ atMs, value }));
  return { name, points: points.toSorted((a, b) => a.atMs - b.atMs) };
}

/**
 * Formats a time of day. The date is added unless it is today, because an event such as the last election may be weeks
 * old.
 */
function timeOf(atMs: number, nowMs: number): string {
  const date = new Date(atMs);
  const day = date.toDateString();
  const time = date.toTimeString().slice(0, 8);
  return day === new Date(nowMs).toDateString() ? time : `${day.slice(4)} ${time}`;
}
