import assert from "node:assert/strict";
import { test } from "node:test";

import { advanceTo, pageFor, visit } from "../../page/browser.fixture.ts";

test("clicks cause a double spend, and slashing", async (t) => {
  const page = await pageFor(t, "#proof-of-work@1,nodes=5,seed=23,scenario=manual,until=3000");
  const press = (name: string): Promise<void> => page.getByRole("button", { name }).click();
  const block = (name: RegExp): Promise<void> => advanceTo(page.getByRole("listitem", { name }));
  await press("Double spend");
  await block(/on a chain, to shop/);
  await advanceTo(page.locator(".dots .done", { hasText: "Secret branch" }));
  assert.match(await page.innerText(".headline"), /The attackers' branch has more work/);
  await press("Publish branch");
  await block(/stale, to shop/);
  assert.equal(await page.innerText("h1"), "Double spend: the payment to the shop is gone");
  assert.doesNotMatch(await page.innerText("main"), /vote/);

  await visit(page, "proof-of-stake@1,nodes=4,seed=1,scenario=manual,until=1900", ".peer.validator");
  await press("n2 validator");
  await press("Make n2 sign twice");
  await block(/final, slashes n2/);
  await advanceTo(page.getByRole("button", { name: "n2 slashed" }));
});
