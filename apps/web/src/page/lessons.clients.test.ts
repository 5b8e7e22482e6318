/** Goes through every lesson in a browser: with the keyboard on a laptop screen, and with clicks on a phone screen. */

import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";

import { loadLessons, PROTOCOLS } from "../protocols/catalogue.ts";
import type { Lesson } from "../protocols/lesson.ts";
import { ServedPage, visit } from "./browser.fixture.ts";
import { assertAccessible, assertFits, LAPTOP, PHONE, showOn } from "./views.fixture.ts";

// Load the lessons before declaring any test, because the test runner exits as soon as it has no test left.
const LESSONS = await Promise.all(PROTOCOLS.map(loadLessons));

const served = new ServedPage();
after(() => served.close());
afterEach(() => assert.deepEqual(served.problems.splice(0), []));
const page = await served.open("#lessons", { reducedMotion: "reduce" });

async function answerByKeys({ steps }: Lesson, withAxe: boolean): Promise<void> {
  for (const [i, { right }] of steps.entries()) {
    await assertFits(page);
    await page.keyboard.press(String(right + 1));
    await page.waitForSelector(".question:has(p > .right) #next:focus");
    await assertFits(page);
    if (withAxe && i === steps.length - 1) await assertAccessible(page);
    await page.keyboard.press("Enter");
  }
}

/** Clicks a wrong answer to every question, because wrong answers put the most text on the screen. */
async function answerByClicks({ steps }: Lesson, withAxe: boolean): Promise<void> {
  for (const [i, { right }] of steps.entries()) {
    await assertFits(page);
    await page.click(`.answer >> nth=${right === 0 ? 1 : 0}`);
    await page.waitForSelector(".question p > .wrong");
    await assertFits(page);
    if (withAxe && i === steps.length - 1) await assertAccessible(page);
    await page.click("#next");
  }
}

for (const [at, { name }] of PROTOCOLS.entries()) {
  const lessons = LESSONS[at]!;

  test(`${name}: each lesson is played to its end by the keyboard alone`, async () => {
    await showOn(page, LAPTOP);
    await visit(page, `lessons/${name}`, `#lessons-${name}:focus`);
    // The links to the story and to free play precede the first lesson.
    await page.keyboard.press("Tab");
    await page.keyboard.press("Tab");
    for (const [i, lesson] of lessons.entries()) {
      await page.keyboard.press("Tab");
      await page.keyboard.press("Enter");
      await page.locator("h1:focus", { hasText: lesson.title }).waitFor();
      // The accessibility check (axe) is slow, so it runs only once per lesson. Lessons alternate between having it on
      // the laptop screen and on the phone screen.
      await answerByKeys(lesson, i % 2 === 0);
      assert.equal(await page.innerText("[aria-label=Summary]:focus .asked"), lesson.conclusion);
      await assertFits(page);
    }
  });

  test(`${name}: each lesson is played to its end by clicks`, async () => {
    await showOn(page, PHONE);
    await visit(page, `lessons/${name}`, `#lessons-${name}`);
    for (const [i, lesson] of lessons.entries()) {
      await page.click(i === 0 ? `#lessons-${name} li a` : "#next-lesson");
      await page.locator("h1", { hasText: lesson.title }).waitFor();
      await answerByClicks(lesson, i % 2 === 1);
      assert.equal(await page.innerText("[aria-label=Summary] .asked"), lesson.conclusion);
      await assertFits(page);
    }
  });
}
