import assert from "node:assert/strict";
import { test } from "node:test";

import { SilentNodes } from "./silent-nodes.ts";

test("a timeout at the last node that answered does not lead back to a silent one", () => {
  const endpoints = ["a", "b", "c"];
  const silent = new SilentNodes(() => new Promise(() => {}));
  const next = endpoints.map((endpoint, index) => {
    silent.onError(endpoint, Object.assign(new Error("no answer"), { code: "ETIMEDOUT" }));
    return silent.next(endpoints, index);
  });
  assert.deepEqual(next, [1, 2, 2]);
});
