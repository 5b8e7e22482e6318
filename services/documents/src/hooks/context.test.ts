import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";

import { contextText, withoutContext } from "./context.ts";

test("an error keeps no part of a context: not in its message, its stack, its cause or its properties", () => {
  const token = "s3cr3t/0123456789+abcdefghij";
  const context = contextText({ headers: [`Bearer ${token}`], tenant: "acme", level: 3 });
  const cause = new Error(`refused ${token.slice(0, 14)}`);
  const error = Object.assign(new Error(`status 403 for acme at ?t=${encodeURIComponent(token)}`, { cause }), {
    config: { token },
  });
  const logged = inspect(withoutContext(error, context), { depth: 9 });
  assert.match(logged, /status 403 for \[context\]/);
  assert.doesNotMatch(logged, /acme|0123456|abcdefgh/);
  assert.equal(withoutContext(error, undefined), error);
});

test("a context that is too long, or is not JSON, is refused without being quoted", () => {
  for (const context of ["x".repeat(9000), () => {}]) {
    assert.throws(
      () => contextText(context),
      /^TypeError: the context must be a JSON value of at most 8192 characters$/,
    );
  }
});
