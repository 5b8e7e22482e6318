/** Reads every story in a browser: with the keyboard on a laptop screen, and with clicks on a phone screen. */

import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";

import { STORIES } from "../stories/catalogue.ts";
import { ServedPage, visit } from "./browser.fixture.ts";
import { assertAccessible, assertFits, LAPTOP, PHONE, showOn } from "./views.fixture.ts";

// Load the stories before declaring any test, because the test runner exits as soon as it has no test left.
const TEXTS = await Promise.all(STORIES.map((listing) => listing.load()));

const served = new ServedPage();
after(() => served.close());
afterEach(() => assert.deepEqual(served.problems.splice(0), []));
const page = await served.open("#stories", { reducedMotion: "reduce" });

/** Returns the cards and labels that cover each other or leave the screen. */
function collisions(): Promise<readonly string[]> {
  return page.evaluate(() => {
    const parts = Array.from(document.querySelectorAll(".actor, .floor .label"), (part) => {
      return { text: part.textContent, box: part.getBoundingClientRect() };
    });
    return parts.flatMap(({ text, box: a }, i) => {
      const covered = parts.slice(i + 1).filter(({ box: b }) => {
        const across = Math.min(a.right, b.right) - Math.max(a.left, b.left);
        return across > 4 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 4;
      });
      const isOutside = a.left < 0 || a.right > innerWidth;
      return isOutside ? [text] : covered.map((other) => `${text} / ${other.text}`);
    });
  });
}

for (const [at, { name, protocols }] of STORIES.entries()) {
  const steps = TEXTS[at]!.story.scenes.flatMap((scene) => scene.steps);

  test(`${name}: the story is offered in free play, fits both screens, and leads to the quizzes`, async () => {
    await visit(page, protocols[0]!, `#to-story[href="#story/${name}"]`);
    await page.click("#to-story");
    await page.waitForSelector("#next:focus");
    const faults: string[] = [];
    const check = async (i: number): Promise<void> => {
      assert.equal(await page.innerText(".sentence"), steps[i]!.text.replaceAll("*", ""));
      await assertFits(page);
      faults.push(...(await collisions()).map((fault) => `step ${i + 1}: ${fault}`));
    };
    await showOn(page, LAPTOP);
    for (const i of steps.keys()) {
      await check(i);
      await page.keyboard.press("ArrowRight");
    }
    await showOn(page, PHONE);
    await assertFits(page);
    assert.equal(await page.getAttribute("#to-quiz", "href"), `#lessons/${protocols[0]}`);
    for (const i of [...steps.keys()].toReversed()) {
      await page.dispatchEvent("#back", "click");
      await check(i);
      if (i === steps.length - 2) await assertAccessible(page);
    }
    assert.deepEqual(faults, []);
  });
}

test("a step moves and then stands still, and its address opens it again", async () => {
  await page.emulateMedia({ reducedMotion: "no-preference" });
  await visit(page, "story/raft/14", ".sentence:has-text('Ada sends her order')");
  // Read the state in the same task as the click, so that the step cannot have ended in between.
  const isBusy = await page.evaluate(() => {
    document.querySelector<HTMLElement>("#next")!.click();
    return document.querySelector(".stage")!.ariaBusy;
  });
  assert.equal(isBusy, "true");
  await page.waitForSelector(".stage[aria-busy=false]");
  const labels = () => page.locator(".floor .label").allInnerTexts();
  assert.deepEqual(await labels(), ["store pizza", "store pizza"]);
  assert.match(page.url(), /#story\/raft\/15$/);
  await page.reload();
  await page.waitForSelector(".floor .label");
  assert.deepEqual(await labels(), ["store pizza", "store pizza"]);
});
