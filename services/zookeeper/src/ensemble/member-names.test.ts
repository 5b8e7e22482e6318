import assert from "node:assert/strict";
import { test } from "node:test";

import { memberName, nextName } from "./member-names.ts";

test("a server has another name each time that it joins, and keeps its number", () => {
  assert.equal(nextName(3, ["1", "33"]), "3");
  assert.equal(nextName(3, ["3"]), "3+2");
  assert.equal(nextName(3, ["3", "3+2"]), "3+3");
  assert.equal(memberName(3, ["33", "3+2"]), "3+2");
  assert.equal(memberName(3, ["33"]), undefined);
});
