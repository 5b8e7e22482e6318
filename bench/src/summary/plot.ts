/**
 * Draws the summary as bars that start at "equal": wins go to the right and losses to the left. The axis is
 * logarithmic, so that twice as good and twice as bad are bars of the same length. Labels stand above their bars, to
 * keep the plot narrow enough for a phone.
 */

import { image, text } from "@quorate/specs/chart";

import { advantage, type Result, verdict } from "./results.ts";

const WIDTH = 400;
const MARGIN = 12;
/** The width that a bar leaves free beyond its end, for its verdict. */
const VERDICT_WIDTH = 82;
const LINE = 19;
const BAR = 13;

/** Returns the plot as SVG for light and dark pages. */
export function plot(results: readonly Result[]): string {
  const ratios = results.flatMap(({ comparisons }) => comparisons.map(advantage));
  const [low, high] = [Math.min(1 / 2, ...ratios), Math.max(2, ...ratios)];
  const span = WIDTH - 2 * (MARGIN + VERDICT_WIDTH);
  const xOf = (ratio: number): number =>
    Math.round(MARGIN + VERDICT_WIDTH + (span * Math.log(ratio / low)) / Math.log(high / low));
  const equal = xOf(1);
  const body = [
    text(MARGIN, 24, "How Quorate compares (logarithmic scale)", "title"),
    text(equal - 8, 24 + LINE, "← worse", "look1 end"),
    text(equal + 8, 24 + LINE, "better →", "look0"),
  ];
  let y = 34 + LINE;
  for (const { product, peer, comparisons } of results) {
    body.push(`<path class="grid" d="M${MARGIN} ${y}H${WIDTH - MARGIN}"/>`);
    body.push(text(MARGIN, (y += LINE), `${product} vs. ${peer}`, "title"));
    for (const each of comparisons) {
      const ratio = advantage(each);
      const end = xOf(ratio);
      const [look, x, anchor] = ratio >= 1 ? ["look0", end + 6, ""] : ["look1", end - 6, " end"];
      body.push(text(MARGIN, (y += LINE), each.what, "axis"));
      y += LINE;
      body.push(
        `<rect class="${look}" fill="currentColor" x="${Math.min(equal, end)}" y="${y - BAR + 2}" width="${Math.abs(end - equal)}" height="${BAR}"/>`,
        `<path d="M${equal} ${y - BAR}v${BAR + 4}"/>`,
        text(x, y, verdict(ratio), `${look}${anchor}`),
      );
    }
    y += MARGIN;
  }
  return image("Each product of Quorate compared with its original", WIDTH, y, body);
}
