import assert from "node:assert/strict";
import { test } from "node:test";

import { parseJson } from "./json.ts";

const ID = "9007199254740993";

test("long integers become strings, and all other values stay", () => {
  const text = `[${ID}, -${ID}, 7, 0.${ID}, "${ID}", "\\" ${ID}", "\\\\", ${ID}]`;
  const expected = [ID, `-${ID}`, 7, Number(`0.${ID}`), ID, `" ${ID}`, "\\", ID];
  assert.deepEqual(parseJson(text), expected);
  assert.throws(() => parseJson(`["${ID}]`), SyntaxError);
});

test("a string may have millions of escapes", () => {
  const [, id] = parseJson(`["${"\\n".repeat(10_000_000)}", ${ID}]`) as readonly string[];
  assert.equal(id, ID);
});
