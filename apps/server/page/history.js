// @ts-check
/**
 * The history of the cluster: charts of the stats that its nodes remember, the values at any moment of them, and the
 * events of all nodes.
 */

import { byId, decimal, duration, make, size } from "./elements.js";

/** @typedef {{ atMs: number, entries: number, medianMs: number | null, p99Ms: number | null, syncMs: number | null, residentBytes: number }} Sample */
/** @typedef {{ atMs: number, text: string, group: string }} Event */
/** @typedef {{ name: string, memoryBytes: number, samples: Sample[], events: Event[] }} History */
/** @typedef {{ name: string, points: { atMs: number, value: number | null }[], limit?: number }} Line */
/** The time that charts show, and the moment whose values they list. @typedef {{ nowMs: number, agoMs: number, seconds: number }} Span */
/** @typedef {{ title: string, text: (value: number) => string, lines: (histories: History[]) => Line[] }} Chart */

const POLL_MS = 5000;
/** The charts show the time since the first sample, but at least this much. */
const LEAST_SECONDS = 120;
/** Of the slider. */
const STEP_SECONDS = 5;
/** Nodes remember their stats for so long. */
const SPAN_MS = 900_000;
/** Points that are further apart are not connected: the node did not run. */
const GAP_MS = 15_000;
const MOST_EVENTS = 50;
const SVG = "http://www.w3.org/2000/svg";

/** @param {number} value */
const milliseconds = (value) => `${decimal(value)} ms`;

/** @type {Chart[]} */
const CHARTS = [
  { title: "Applied entries per second", text: decimal, lines: byNode("entries") },
  {
    title: "Latency of writes, slowest node",
    text: milliseconds,
    lines: (histories) => [
      slowest("median", "medianMs", histories),
      slowest("99th percentile", "p99Ms", histories),
    ],
  },
  { title: "Durable write of the log, mean", text: milliseconds, lines: byNode("syncMs") },
  {
    title: "Memory",
    text: size,
    lines: (all) => {
      const lines = byNode("residentBytes")(all);
      return lines.map(({ name, points }, i) => ({ name, points, limit: all[i].memoryBytes }));
    },
  },
];

/** @type {History[]} */
let histories = [];
/** What this page has observed. @type {{ atMs: number, text: string }[]} */
const observed = [];
let shownEvents = "";
/** The moment whose values are shown; undefined for now. @type {number | undefined} */
let chosenMs;
/** How far the clock of the node that serves this page is ahead of the browser's. */
let aheadMs = 0;

/** The time of that node. */
function clock() {
  return Date.now() + aheadMs;
}

/** @param {Exclude<keyof Sample, "atMs">} figure */
function byNode(figure) {
  /** @param {History[]} all */
  return (all) =>
    all.map(({ name, samples }) => {
      return { name, points: samples.map((each) => ({ atMs: each.atMs, value: each[figure] })) };
    });
}

/**
 * The highest value of all nodes in each interval.
 * @param {string} name
 * @param {"medianMs" | "p99Ms"} figure
 * @param {History[]} all
 * @returns {Line}
 */
function slowest(name, figure, all) {
  /** @type {Map<number, number>} */
  const highest = new Map();
  for (const { samples } of all) {
    for (const { atMs, [figure]: value } of samples) {
      const interval = Math.floor(atMs / POLL_MS) * POLL_MS;
      if (value !== null) highest.set(interval, Math.max(value, highest.get(interval) ?? 0));
    }
  }
  const points = [...highest].map(([atMs, value]) => ({ atMs, value }));
  return { name, points: points.toSorted((a, b) => a.atMs - b.atMs) };
}

async function poll() {
  try {
    const response = await fetch("/cluster/history", { signal: AbortSignal.timeout(4000) });
    const differenceMs = Date.parse(response.headers.get("Date") ?? "") - Date.now();
    // The header has whole seconds.
    aheadMs = Math.abs(differenceMs) > 5000 ? differenceMs : 0;
    if (response.ok) keep(await response.json());
  } catch {
    // The rest of the page shows that the node does not answer.
  }
  show();
  setTimeout(() => void poll(), POLL_MS);
}

/**
 * Members that do not answer keep their last history while the charts can show it.
 * @param {History[]} latest
 */
function keep(latest) {
  const all = new Map([...histories, ...latest].map((each) => [each.name, each]));
  const sinceMs = clock() - SPAN_MS;
  histories = [...all.values()].filter(({ samples }) => {
    return (samples.at(-1)?.atMs ?? Infinity) > sinceMs;
  });
}

function show() {
  const nowMs = clock();
  const moment = /** @type {HTMLInputElement} */ (byId("moment"));
  const firstMs = Math.min(...histories.map(({ samples }) => samples[0]?.atMs ?? nowMs));
  // The steps of the slider begin at its minimum, so its length is a multiple of them.
  const seconds = Math.max(
    LEAST_SECONDS,
    STEP_SECONDS * Math.ceil((nowMs - firstMs) / 1000 / STEP_SECONDS),
  );
  const agoMs = chosenMs === undefined ? 0 : Math.min(nowMs - chosenMs, 1000 * seconds);
  moment.min = String(-seconds);
  moment.value = String(-agoMs / 1000);
  const time = new Date(nowMs - agoMs).toTimeString().slice(0, 8);
  byId("moment-time").textContent = agoMs === 0 ? "now" : `${time}, ${duration(agoMs)} ago`;
  byId("charts").replaceChildren(
    ...CHARTS.map((chart) => figure(chart, { nowMs, agoMs, seconds })),
  );
  showEvents();
}

/**
 * @param {Chart} chart
 * @param {Span} span
 */
function figure({ title, text, lines }, span) {
  const { nowMs, agoMs, seconds } = span;
  const all = lines(histories);
  const values = all.flatMap(({ points }) => points.flatMap(({ value }) => value ?? []));
  const top = Math.max(...values, 0) || 1;
  const figure = document.createElement("figure");
  const caption = make("figcaption", title);
  if (values.length > 0) caption.append(make("span", `up to ${text(top)}`, "note"));
  const picture = document.createElementNS(SVG, "svg");
  picture.setAttribute("viewBox", `0 0 ${seconds} 100`);
  picture.setAttribute("preserveAspectRatio", "none");
  picture.setAttribute("aria-hidden", "true");
  for (const [index, { points }] of all.entries()) {
    picture.append(path(`line line${index % 6}`, outline(points, top, span)));
  }
  if (agoMs > 0) picture.append(path("moment", `M${seconds - agoMs / 1000} 0V100`));
  const legend = make("ul", "", "legend");
  for (const [index, { name, points, limit }] of all.entries()) {
    const sample = document.createElementNS(SVG, "svg");
    sample.setAttribute("viewBox", "0 0 24 4");
    sample.setAttribute("aria-hidden", "true");
    sample.append(path(`line line${index % 6}`, "M0 2H24"));
    const value = valueAt(points, nowMs - agoMs);
    const item = make("li", "");
    item.append(sample, `${name} `, make("b", value === undefined ? "–" : text(value)));
    if (limit !== undefined) item.append(` of ${text(limit)}`);
    legend.append(item);
  }
  figure.append(caption, picture, legend);
  return figure;
}

/**
 * @param {string} className
 * @param {string} data
 */
function path(className, data) {
  const element = document.createElementNS(SVG, "path");
  element.setAttribute("class", className);
  element.setAttribute("d", data);
  return element;
}

/**
 * @param {Line["points"]} points
 * @param {number} nowMs
 * @param {number} top
 */
function outline(points, top, { nowMs, seconds }) {
  let data = "";
  let lastMs = 0;
  for (const { atMs, value } of points) {
    if (value === null) continue;
    const x = seconds - (nowMs - atMs) / 1000;
    const y = 98 - (value / top) * 94;
    data += `${atMs - lastMs > GAP_MS ? "M" : "L"}${x.toFixed(1)} ${y.toFixed(1)}`;
    lastMs = atMs;
  }
  return data;
}

/**
 * The last value before a moment, if it is not too old.
 * @param {Line["points"]} points
 * @param {number} momentMs
 */
function valueAt(points, momentMs) {
  const found = points.findLast(({ atMs, value }) => atMs <= momentMs && value !== null);
  if (found === undefined || momentMs - found.atMs > GAP_MS) return undefined;
  return found.value ?? undefined;
}

function showEvents() {
  const all = histories.flatMap(({ name, events }) =>
    events.map(({ atMs, group, text }) => {
      return { atMs, text: group === "" ? `${name} ${text}` : `${name} ${text} (${group})` };
    }),
  );
  const latest = [...all, ...observed].toSorted((a, b) => b.atMs - a.atMs).slice(0, MOST_EVENTS);
  // Unchanged elements keep a selection of their text.
  const today = new Date(clock()).toDateString();
  const key = today + JSON.stringify(latest);
  if (key === shownEvents) return;
  shownEvents = key;
  byId("no-events").hidden = latest.length > 0;
  byId("events").replaceChildren(
    ...latest.map(({ atMs, text }) => {
      const item = document.createElement("li");
      const date = new Date(atMs);
      const day = date.toDateString();
      // The last election may have been weeks ago.
      const prefix = day === today ? "" : `${day.slice(4)} `;
      item.append(make("time", `${prefix}${date.toTimeString().slice(0, 8)}`), text);
      return item;
    }),
  );
}

/**
 * Adds an event that this page has observed.
 * @param {string} text
 */
export function tell(text) {
  byId("announcer").textContent = text;
  observed.push({ atMs: clock(), text });
  if (observed.length > MOST_EVENTS) observed.shift();
  showEvents();
}

byId("moment").addEventListener("input", ({ currentTarget }) => {
  const value = Number(/** @type {HTMLInputElement} */ (currentTarget).value);
  chosenMs = value === 0 ? undefined : clock() + 1000 * value;
  show();
});
void poll();
