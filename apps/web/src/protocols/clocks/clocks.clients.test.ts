/** The space-time diagram in a browser. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { advanceTo, pageFor } from "../../page/browser.fixture.ts";

test("a reader marks events, and causes a write that timestamps lose and siblings keep", async (t) => {
  const page = await pageFor(t, "#vector-clocks@1,nodes=2,seed=1,scenario=manual,until=0");
  const press = (name: RegExp) => page.getByRole("button", { name }).click();
  const vectors = (relation: string) => page.locator(`.event.${relation} .stamp`).allInnerTexts();
  await press(/^Write at n1/);
  await press(/^Write at n2/);
  await press(/^Send n1 ?→n2/);
  await advanceTo(page.locator("h1", { hasText: "Timestamps lose pizza; siblings keep it" }));
  const [, byTimestamp, siblings] = await page.locator(".stores tr:last-child td").allInnerTexts();
  assert.match(byTimestamp!, /sushi.*pizza.*lost/s);
  assert.match(siblings!, /pizza.*sushi/s);

  await press(/^past: n2 writes sushi/);
  assert.deepEqual(await vectors("concurrent"), ["[1,0]", "[2,0]"]);
  assert.deepEqual(await vectors("future"), ["[2,2]"]);
  const time = await page.innerText("#clock");
  await page.keyboard.press("ArrowRight");
  await page.locator(".key", { hasText: "n1 sends to n2" }).waitFor();
  assert.deepEqual(await vectors("past"), ["[1,0]"]);
  assert.deepEqual(await vectors("concurrent"), ["[0,1]"]);
  assert.equal(await page.innerText("#clock"), time);
});
