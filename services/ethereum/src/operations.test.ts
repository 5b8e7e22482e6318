import assert from "node:assert/strict";
import { test } from "node:test";

import type { ChainInspection } from "./consensus/inspection.ts";
import { ethereumOperations } from "./operations.ts";

test("a node that is still opening its chain answers 503, so that the caller can try another node", async () => {
  const blocks = ethereumOperations(() => undefined).find(({ path }) => path.endsWith("/blocks"));
  const outcome = await blocks!.run({ count: 1 });
  assert.equal(outcome.type === "refused" && outcome.status, 503);
});

test("a change of a stake is refused with the reason of the contract", async () => {
  const inspection = { stake: () => Promise.reject(new Error("the stake is still locked")) };
  // The cast is safe because this operation uses no other part of `ChainInspection`.
  const operations = ethereumOperations(() => inspection as unknown as ChainInspection);
  const stake = operations.find(({ path }) => path.endsWith("/stake"));
  const outcome = await stake!.run({ change: "withdraw", wei: "0" });
  assert.ok(outcome.type === "refused" && /still locked/.test(JSON.stringify(outcome)));
});
