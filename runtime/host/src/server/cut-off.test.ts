import assert from "node:assert/strict";
import { test } from "node:test";

import { Journal } from "@quorate/consensus/conformance";

import { TestGroup } from "./test-group.ts";

test("a lone member whose disk hangs is not cut off, because its clients have nowhere else to go", async (t) => {
  const { group } = await TestGroup.start(t, new Journal());
  Object.defineProperty(group, "isDiskStalled", { value: true });
  assert.equal(group.isCutOff, false);
});
