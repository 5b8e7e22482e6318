import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import type { Endpoints } from "./etcd/endpoints.ts";
import { EtcdSession } from "./etcd/session.ts";

test("a lease lasts only as long as the answer to its renewal says, without the lock-delay", async (t) => {
  // A stub that answers as etcd's proxy does when it could not renew a lease.
  const call = t.mock.fn(async () => ({ ttl: 35 }));
  const askedAt = performance.now() - 30_000;
  const session = new EtcdSession({ call } as unknown as Endpoints, "1", 60_000, askedAt, 20_000);
  await until(() => call.mock.callCount() > 0);
  assert.ok(session.validity.leftMs < 15_000);
  session.validity.end();
});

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
