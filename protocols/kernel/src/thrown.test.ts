import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";

import { asError, isError, messageOf } from "./thrown.ts";

test("an error from another context is an error", () => {
  const foreign: unknown = runInNewContext('new TypeError("from elsewhere")');
  assert.equal(foreign instanceof Error, false);
  assert.deepEqual([isError(foreign), messageOf(foreign), asError(foreign)], [true, "from elsewhere", foreign]);
});

test("a DOMException from another context, such as the reason of an aborted signal in Jest, is an error", () => {
  assert.equal(isError({ [Symbol.toStringTag]: "DOMException" }), true);
});

test("a plain object is not an error, even if it has a message", () => {
  for (const value of [undefined, null, "text", { message: "text" }]) assert.equal(isError(value), false);
  assert.deepEqual([messageOf("text"), asError(7).message], ["text", "7"]);
});
