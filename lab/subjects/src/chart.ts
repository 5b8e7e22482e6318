/**
 * Draws line charts over the number of nodes, as SVG for light and dark pages. The charts are narrow enough for a
 * phone, and each line has a marker of its own shape. If the cluster sizes span a factor of 100, their axis is
 * logarithmic. The values' axis is then logarithmic too, if they span as much.
 */

export interface Series {
  readonly name: string;
  readonly points: readonly (readonly [nodes: number, value: number])[];
  /**
   * Selects the series' colour and marker. Series with the same `look` are drawn alike. Default: the series' position
   * in its panel.
   */
  readonly look?: number;
  readonly isDashed?: boolean;
}

export interface Panel {
  readonly title: string;
  readonly unit: string;
  readonly series: readonly Series[];
}

interface Axis {
  readonly label: string;
  readonly ticks: readonly number[];
  /** Maps a value to its position along the axis, from 0 to 1. */
  readonly share: (value: number) => number;
}

const WIDTH = 340;
const [RIGHT, TOP, BOTTOM] = [312, 58, 218];
/** Width of a digit. */
const DIGIT = 8;
const LEGEND = BOTTOM + 64;
const LINE = 19;
/** Minimum distance between the labels of two cluster sizes. */
const LABEL_GAP = 22;

/** SVG paths for the markers: a circle, a square, a triangle and a diamond, each centred on the current point. */
const MARKERS = ["m-4 0a4 4 0 1 0 8 0a4 4 0 1 0-8 0", "m-4.5-4.5h9v9h-9z", "m0-6l5.5 10h-11z", "m0-6l6 6l-6 6l-6-6z"];

const STYLE = `
  svg { font: 13px system-ui, sans-serif; color: #1f2328; }
  text { fill: currentColor; } path { fill: none; stroke: currentColor; stroke-width: 1.75; }
  .title { font-weight: 600; } .end { text-anchor: end; } .middle { text-anchor: middle; }
  .ground { fill: #ffffff; } .axis { color: #57606a; } .grid { stroke: #d8dee4; stroke-width: 1; }
  .look0 { color: #0969da; } .look1 { color: #bc4c00; } .look2 { color: #1a7f37; } .look3 { color: #8250df; }
  .dashed { stroke-dasharray: 4 4; }
  @media (prefers-color-scheme: dark) {
    svg { color: #e6edf3; } .ground { fill: #0d1117; } .axis { color: #9da7b1; } .grid { stroke: #30363d; }
    .look0 { color: #58a6ff; } .look1 { color: #ffa657; } .look2 { color: #56d364; } .look3 { color: #d2a8ff; }
  }`;

/**
 * Draws panels below each other, as one SVG.
 * @param legendLines - Minimum number of lines reserved for a legend, so that charts side by side align.
 */
export function chart(panels: readonly Panel[], legendLines: number = 0): string {
  let height = 0;
  const body = panels.flatMap((panel) => {
    const lines = [`<g transform="translate(0 ${height})">`, ...panelLines(panel), "</g>"];
    height += LEGEND + LINE * Math.max(legendLines, panel.series.length);
    return lines;
  });
  return image(panels.map(({ title }) => title).join("; "), WIDTH, height, body);
}

/** Wraps SVG elements in an image that has the charts' background and style classes, for light and dark pages. */
export function image(title: string, width: number, height: number, body: readonly string[]): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" role="img">`,
    `<title>${escaped(title)}</title>`,
    `<style>${STYLE}\n</style>`,
    `<rect class="ground" width="${width}" height="${height}" rx="6"/>`,
    ...body,
    "</svg>\n",
  ].join("\n");
}

function panelLines({ title, unit, series }: Panel): readonly string[] {
  const all = series.flatMap(({ points }) => points);
  const nodes = nodesAxis(all.map(([x]) => x));
  const ys = all.map(([, y]) => y);
  const values = isWide(nodes.ticks) && isWide(ys) ? powersOfTen(unit, ys) : fromZero(unit, ys);
  const left = 18 + DIGIT * values.ticks.at(-1)!.toLocaleString("en").length;
  const atX = (x: number) => round(left + nodes.share(x) * (RIGHT - left));
  const atY = (y: number) => round(BOTTOM - values.share(y) * (BOTTOM - TOP));
  const lines = [
    text(8, 20, title, "title"),
    text(8, 40, values.label, "axis"),
    text((left + RIGHT) / 2, BOTTOM + 39, nodes.label, "axis middle"),
  ];
  for (const tick of values.ticks) {
    lines.push(`<path class="grid" d="M${left} ${atY(tick)}H${RIGHT}"/>`);
    lines.push(text(left - 9, atY(tick) + 4, tick.toLocaleString("en"), "axis end"));
  }
  let labelled = -Infinity;
  for (const tick of nodes.ticks) {
    if (atX(tick) < labelled + LABEL_GAP) continue;
    labelled = atX(tick);
    lines.push(text(labelled, BOTTOM + 21, tick.toLocaleString("en"), "axis middle"));
  }
  for (const [i, { name, points, look = i, isDashed = false }] of series.entries()) {
    const places = points.map(([x, y]) => `${atX(x)} ${atY(y)}`);
    const y = LEGEND + i * LINE;
    const markers = [...places, `26 ${y - 4}`].map((at) => `M${at}${MARKERS[look]}`);
    lines.push(
      `<path class="look${look}${isDashed ? " dashed" : ""}" d="M${places.join("L")}M8 ${y - 4}h36"/>`,
      `<path class="look${look}" d="${markers.join("")}"/>`,
      text(52, y, name, "name"),
    );
  }
  return lines;
}

function isWide(values: readonly number[]): boolean {
  const low = Math.min(...values);
  return low > 0 && Math.max(...values) >= 100 * low;
}

function nodesAxis(sizes: readonly number[]): Axis {
  const ticks = [...new Set(sizes)].toSorted((a, b) => a - b);
  const [low, high] = [ticks[0]!, ticks.at(-1)!];
  if (isWide(ticks)) return logarithmic("nodes", ticks);
  return { label: "nodes", ticks, share: (x) => (high === low ? 0.5 : (x - low) / (high - low)) };
}

function powersOfTen(unit: string, values: readonly number[]): Axis {
  const first = Math.floor(Math.log10(Math.min(...values)));
  const last = Math.ceil(Math.log10(Math.max(...values)));
  const ticks = Array.from({ length: last - first + 1 }, (_, i) => 10 ** (first + i));
  return logarithmic(unit, ticks);
}

/**
 * Builds a linear axis that starts at 0 and has at most five intervals. The interval is 1, 2 or 5 times a power of ten.
 */
function fromZero(unit: string, values: readonly number[]): Axis {
  const high = Math.max(1, ...values);
  const power = 10 ** Math.floor(Math.log10(high / 5));
  const step = power * [1, 2, 5, 10].find((factor) => 5 * factor * power >= high)!;
  const ticks = Array.from({ length: Math.ceil(high / step) + 1 }, (_, i) => i * step);
  return { label: unit, ticks, share: (y) => y / ticks.at(-1)! };
}

function logarithmic(unit: string, ticks: readonly number[]): Axis {
  const [low, high] = [ticks[0]!, ticks.at(-1)!];
  const share = (value: number) => Math.log(value / low) / Math.log(high / low);
  return { label: `${unit} (logarithmic)`, ticks, share };
}

function round(value: number): number {
  return Math.round(value * 10) / 10;
}

/** Returns an SVG text element. `classes` are style classes of {@link image}, separated by spaces. */
export function text(x: number, y: number, content: string, classes: string): string {
  return `<text class="${classes}" x="${x}" y="${round(y)}">${escaped(content)}</text>`;
}

function escaped(content: string): string {
  return content.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
}
