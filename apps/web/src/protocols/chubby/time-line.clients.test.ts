/** The time line of leases in a browser, with real clicks. */

import { test } from "node:test";

import { advanceTo, pageFor } from "../../page/browser.fixture.ts";

test("the reader pauses the holder of a lock, and a sequencer stops its write", async (t) => {
  const page = await pageFor(t, "#chubby@2,fileServer=1,seed=1,scenario=manual,until=1000");
  const done = (title: string) => advanceTo(page.locator(".dots .done", { hasText: title }));
  await page.selectOption("#speed", "3");
  await page.click("#acquire");
  await done("Acquire");
  await page.click("[data-node=c1]");
  await page.click("#act-p");
  await done("Pause the holder");
  await page.click("#acquire");
  await done("Take over");
  await page.click("#act-p");
  await advanceTo(page.locator("h1", { hasText: "The file server rejects c1's late write" }));
  await page.locator(".leases text", { hasText: /^✕\d+ rejected$/ }).waitFor();
});
