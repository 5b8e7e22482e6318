import assert from "node:assert/strict";
import { test } from "node:test";

import type { Endpoints } from "./etcd/endpoints.ts";
import { EtcdSession } from "./etcd/session.ts";

test("a lease whose grant took longer than its TTL sets no negative timer, for which Node would print a warning", (t) => {
  const timers = t.mock.method(globalThis, "setTimeout");
  // The session ends before it sends a request, so it needs no endpoints.
  const session = new EtcdSession({} as Endpoints, "1", 2000, performance.now() - 5000);
  assert.equal(session.isCertain, false);
  assert.deepEqual(
    timers.mock.calls.map((call) => call.arguments[1]),
    [0, 0],
  );
});
