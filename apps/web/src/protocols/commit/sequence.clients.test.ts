/** The sequence diagram in a browser, with real clicks. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { pageFor, visit } from "../../page/browser.fixture.ts";

const COMMITTED = "nodes=4,seed=2,scenario=manual,until=300,do=10.ask.n1.13";

test("the reader blocks two-phase commit, and splits three-phase commit", async (t) => {
  const page = await pageFor(t, `#two-phase@1,${COMMITTED}`);
  const press = (name: string) => page.getByRole("button", { name }).click();
  const shows = (name: string) => page.getByRole("img", { name }).first().waitFor();
  await press("Stop after voting");
  await press("n1 coordinator");
  await page.click("#act-c");
  await page.locator("h1", { hasText: "n2, n3 and n4 are blocked" }).waitFor();
  await shows("n4: prepared, waits for disk");

  await visit(page, `three-phase@1,quorum=0,${COMMITTED}`, ".key:has-text('pre-commit')");
  await press("Stop after voting");
  await press("n4 participant");
  await page.click("#act-i");
  await page.selectOption("#speed", "1");
  await page.click("#play"); // The run ends at the violation.
  await page.locator("h1", { hasText: "commit-AC1 is violated" }).waitFor();
  await shows("n2: committed");
  await shows("n4: aborted");

  // Changing the number of nodes keeps the chosen variant. The URL does not mention it, because quorums are the
  // default.
  await page.selectOption("#variant", "Quorums");
  await page.selectOption("#nodes", "5");
  await page.waitForURL(/#three-phase@1,nodes=5,seed=/);
  assert.equal(await page.inputValue("#variant"), "Quorums");
});
