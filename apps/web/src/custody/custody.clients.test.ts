/** Tests the custody example in a browser. Run `tools/setup.mjs` first to build the page. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { ServedPage } from "../page/browser.fixture.ts";

test("an item is handed over, and lies about it are noticed", async (t) => {
  const served = new ServedPage();
  t.after(() => served.close());
  const page = await served.open("custody.html");
  await page.locator("td", { hasText: "held by Farm" }).waitFor();
  await page.click("text=to Roaster");
  await page.locator("li", { hasText: "from Farm to Roaster" }).waitFor();
  await page.locator("#verdict.good").waitFor();
  for (const lie of ["hide", "change"]) {
    await page.selectOption("#lie", lie);
    await page.locator("#verdict.bad", { hasText: "Rejected" }).waitFor();
  }
  assert.deepEqual(served.problems, []);
});
