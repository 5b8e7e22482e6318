/** The replicas of a text in a browser. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { advanceTo, pageFor } from "../../page/browser.fixture.ts";

test("a reader types during a partition, sees the merge, and finds it again by the address", async (t) => {
  const page = await pageFor(t, "#crdt-text@1,nodes=2,seed=1,scenario=manual,until=0");
  const [first, second] = [page.getByLabel("Text of n1"), page.getByLabel("Text of n2")];
  const texts = () => Promise.all([first.inputValue(), second.inputValue()]);
  await page.getByRole("button", { name: "Isolate n2" }).click();
  // Outside a text field, these keys are the shortcuts to play, step, repair, select a node and crash it.
  await first.pressSequentially("1c h.,~é😀 ");
  await second.pressSequentially("2 tee");
  await second.press("Backspace");
  await second.press("a");
  await second.press("ArrowLeft");
  assert.deepEqual(await texts(), ["1c h.,~é😀 ", "2 tea"]);
  assert.deepEqual(await page.locator(".items del").allInnerTexts(), ["e"]);

  await page.getByRole("button", { name: "Reconnect n2" }).click();
  await second.focus();
  await advanceTo(page.locator("h1", { hasText: "All replicas have the same text" }));
  // The merge must not have moved the caret, so "!" lands between the same two characters.
  await page.keyboard.press("!");
  await advanceTo(page.locator(".replica:first-child .items", { hasText: "!" }));
  const merged = "1c h.,~é😀 2 te!a";
  assert.deepEqual(await texts(), [merged, merged]);

  await page.reload();
  assert.deepEqual(await texts(), [merged, merged]);
  await page.locator("#time").fill("3");
  assert.deepEqual(await texts(), ["1c", ""]);
});
