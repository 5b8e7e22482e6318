import assert from "node:assert/strict";
import { test } from "node:test";

import { advanceTo, pageFor } from "../../page/browser.fixture.ts";

test("among 1,000 nodes, keys cause a false suspicion, which is refuted", async (t) => {
  const page = await pageFor(t, "#gossip@1,nodes=1000,joined=1,seed=2,scenario=manual,until=0");
  const headline = (hasText: string) => advanceTo(page.locator("h1", { hasText }));
  await page.selectOption("#speed", "1");
  await page.getByRole("listbox").focus();
  for (const key of ["End", "End", "ArrowLeft", "p"]) await page.keyboard.press(key);
  assert.equal(await page.innerText(".field p"), "n999 is paused");
  await headline("n999 is suspected, but has not crashed");
  await page.keyboard.press("p");
  await headline("All nodes list n999 as alive, with incarnation 2");
  assert.equal(await page.innerText("[data-belief=refuted] b"), "1,000");
  await page.click(".field svg", { position: { x: 8, y: 8 } });
  assert.equal(await page.innerText(".field p"), "n1 lists n999 as alive, incarnation 2");
});
