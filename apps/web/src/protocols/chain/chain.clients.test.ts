import assert from "node:assert/strict";
import { test } from "node:test";

import { ServedPage } from "../../page/browser.fixture.ts";

test("clicks cause a double spend, and slashing", async (t) => {
  const served = new ServedPage();
  t.after(() => served.close());
  const page = await served.open("#proof-of-work@1,nodes=5,seed=23,scenario=manual,until=3000");
  const press = (name: string): Promise<void> => page.getByRole("button", { name }).click();
  const block = (name: RegExp): Promise<void> => page.getByRole("listitem", { name }).waitFor();
  await press("Double spend");
  await page.click("#play");
  await block(/on a chain, to shop/);
  await page.getByText("The attackers' branch has more work").waitFor();
  await press("Publish branch");
  await block(/stale, to shop/);
  assert.equal(await page.innerText("h1"), "Double spend: the payment to the shop is gone");
  assert.doesNotMatch(await page.innerText("main"), /vote/);

  await page.evaluate(() => {
    location.hash = "proof-of-stake@1,nodes=4,seed=1,scenario=manual,until=1900";
  });
  await press("n2 validator");
  await press("Make n2 sign twice");
  await page.click("#play");
  await block(/final, slashes n2/);
  await page.getByRole("button", { name: "n2 slashed" }).waitFor();
  assert.deepEqual(served.problems, []);
});
