/** The time line of leases in a browser, with real clicks. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { ServedPage } from "../../page/browser.fixture.ts";

test("the reader pauses the holder of a lock, and a sequencer stops its write", async (t) => {
  const served = new ServedPage();
  t.after(() => served.close());
  const page = await served.open("#chubby@2,fileServer=1,seed=1,scenario=manual,until=1000");
  const done = (title: string) => page.locator(".dots .done", { hasText: title }).waitFor();
  await page.selectOption("#speed", "3");
  await page.click("#acquire");
  await page.click("#play");
  await done("Acquire");
  await page.click("[data-node=c1]");
  await page.click("#act-p");
  await done("Pause the holder");
  await page.click("#acquire");
  await done("Take over");
  await page.click("#play");
  await page.click("#act-p");
  await page.keyboard.press("ArrowRight");
  await page.locator("h1", { hasText: "The sequencer stops the write of c1" }).waitFor();
  await page.locator(".leases text", { hasText: /^✕\d+ rejected$/ }).waitFor();
  assert.deepEqual(served.problems, []);
});
