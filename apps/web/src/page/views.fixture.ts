/** What must hold for every view of the page. */

import assert from "node:assert/strict";

import axe from "axe-core";
import type { Page } from "playwright-core";

export const LAPTOP = { width: 1366, height: 768, colorScheme: "light" } as const;
export const PHONE = { width: 390, height: 844, colorScheme: "dark" } as const;

export type Screen = typeof LAPTOP | typeof PHONE;

/** The picture, and what acts on it. */
const FIRST =
  ".stage .picture, .acts button, .controls :is(button, input), .question :is(button, a)";
/** A lower picture is not legible. */
const PICTURE_HEIGHT = 190;

export async function showOn(page: Page, { colorScheme, ...size }: Screen): Promise<void> {
  await page.setViewportSize(size);
  await page.emulateMedia({ colorScheme });
  // The picture is drawn again in the frame after its box has changed.
  await page.evaluate(() => {
    return new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)));
  });
}

/** The picture and the actions are on the first screen, and nothing is wider than it. */
export async function assertFits(page: Page): Promise<void> {
  const faults = await page.evaluate(
    ([first, least]) => {
      scrollTo(0, 0);
      const all = (selector: string): Element[] => [...document.querySelectorAll(selector)];
      const below = all(first).filter((each) => each.getBoundingClientRect().bottom > innerHeight);
      const poor = all(".picture").filter((each) => {
        return each.clientHeight < least || each.childElementCount === 0;
      });
      return [
        ...below.map(({ textContent }) => `below the first screen: ${textContent.slice(0, 40)}`),
        ...poor.map(({ clientHeight }) => `a picture of ${clientHeight} px is too low, or empty`),
        ...(document.documentElement.scrollWidth > innerWidth ? ["too wide"] : []),
      ];
    },
    [FIRST, PICTURE_HEIGHT] as const,
  );
  assert.deepEqual(faults, [], `${placeOf(page)}: ${faults.join("; ")}`);
}

/** axe finds no serious or critical violation in the page, or in a part of it. */
export async function assertAccessible(page: Page, part: string = "html"): Promise<void> {
  if (await page.evaluate(() => !("axe" in window))) await page.evaluate(axe.source);
  const faults = await page.evaluate(async (selector) => {
    // Its source was just evaluated in the page.
    const loaded = (window as unknown as { readonly axe: typeof axe }).axe;
    const { violations } = await loaded.run(selector, { resultTypes: ["violations"] });
    return violations
      .filter(({ impact }) => impact === "serious" || impact === "critical")
      .map(({ id, nodes }) => `${id}: ${nodes[0]!.html}`);
  }, part);
  assert.deepEqual(faults, [], `${placeOf(page)}: ${faults.join("; ")}`);
}

function placeOf(page: Page): string {
  return `${new URL(page.url()).hash} at ${page.viewportSize()!.width} px`;
}
