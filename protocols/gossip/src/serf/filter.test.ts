import assert from "node:assert/strict";
import { test } from "node:test";

import { plainWire } from "../plain-wire.ts";
import { matchesFilters } from "./filter.ts";

test("a member must match all filters", () => {
  const tags = { role: "web" };
  assert.ok(matchesFilters([], "a", tags, plainWire));
  const named = { type: "nodes", names: ["a"] } as const;
  assert.ok(matchesFilters([named, { type: "tag", tag: "role", expression: "web" }], "a", tags, plainWire));
  assert.ok(!matchesFilters([named, { type: "tag", tag: "dc", expression: "." }], "a", tags, plainWire));
  assert.ok(!matchesFilters([{ type: "tag", tag: "role", expression: "(" }], "a", tags, plainWire));
});
