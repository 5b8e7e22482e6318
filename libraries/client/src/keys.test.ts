import assert from "node:assert/strict";
import { test } from "node:test";

import { bytesOfValue, textOf } from "./keys.ts";

test("a value that begins with a byte order mark is read as it was written", () => {
  assert.equal(textOf(bytesOfValue("\uFEFFid,name")), "\uFEFFid,name");
});
