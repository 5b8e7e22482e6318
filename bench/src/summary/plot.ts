/**
 * Draws an overview of the results, with a line for each product and a dot for each of its rows. Wins lie to the right
 * and losses to the left. The axis is logarithmic, so that twice as good and twice as bad are equally far from a tie.
 */

import { image, text } from "@quorate/subjects/chart";

import { advantage } from "../figures.ts";
import { PRODUCTS } from "./products.ts";
import type { Result } from "./results.ts";

const WIDTH = 520;
const MARGIN = 12;
/** The position of a tie, and the length of the axis on each side of it. */
const [MIDDLE, REACH] = [342, 150];
/** Larger factors are drawn at the end of the axis, because they would squeeze all other dots together. */
const LIMIT = 30;
const TOP = 74;
const LINE = 28;
/** A product's dots are spread over this height, so that equal results do not hide each other. */
const SPREAD = 18;

function xOf(ratio: number): number {
  return MIDDLE + Math.round(REACH * Math.max(-1, Math.min(1, Math.log(ratio) / Math.log(LIMIT))));
}

/** Returns the plot as SVG for light and dark pages. */
export function plot(results: readonly Result[]): string {
  const bottom = TOP + LINE * results.length;
  const body = [
    text(MARGIN, 24, "How Quorate compares: one dot for each measurement", "title"),
    text(MIDDLE - 24, 47, "← worse", "look1 end"),
    text(MIDDLE + 24, 47, "better →", "look0"),
    text(MIDDLE, TOP - 7, "tie", "axis middle"),
    `<path d="M${MIDDLE} ${TOP}V${bottom}"/>`,
  ];
  for (const factor of [3, 10, LIMIT]) {
    for (const x of [xOf(1 / factor), xOf(factor)]) {
      body.push(text(x, TOP - 7, `${factor === LIMIT ? "≥" : ""}${factor}×`, "axis middle"));
      body.push(`<path class="grid" d="M${x} ${TOP}V${bottom}"/>`);
    }
  }
  for (const [line, { product, comparisons }] of results.entries()) {
    const top = TOP + LINE * line;
    body.push(`<path class="grid" d="M${MARGIN} ${top}H${WIDTH - MARGIN}"/>`);
    body.push(text(MARGIN, top + LINE / 2 + 4, PRODUCTS[product]!.name, "name"));
    for (const [index, ratio] of comparisons.map(advantage).entries()) {
      const y = Math.round(top + (LINE - SPREAD) / 2 + (SPREAD * (index + 0.5)) / comparisons.length);
      const paint = ratio === 1 ? 'fill="gray"' : `class="${ratio > 1 ? "look0" : "look1"}" fill="currentColor"`;
      body.push(`<circle cx="${xOf(ratio)}" cy="${y}" r="3.5" ${paint}/>`);
    }
  }
  return image("Each part of Quorate beside what you would use instead", WIDTH, bottom + MARGIN, body);
}
