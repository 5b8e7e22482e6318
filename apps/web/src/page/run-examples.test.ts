import assert from "node:assert/strict";
import { test } from "node:test";

import { play } from "@quorate/lab";

import { routeAt } from "./address.ts";
import { EXAMPLES } from "./run-examples.ts";

for (const [title, text] of EXAMPLES) {
  test(`the example violates an invariant: ${title}`, async () => {
    const { display, run } = await routeAt(text);
    assert.notEqual(play(display.subject, run).finding, undefined);
  });
}
