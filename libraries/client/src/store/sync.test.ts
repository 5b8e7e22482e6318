/** Tests that a client's requests have a bounded size, and that its unsent work does not pile up during an outage. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { QuorateError } from "@quorate/calls";
import { atEnd } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { keepProcessRunning } from "../signals.ts";
import { MemoryStore } from "./memory.ts";
import { MAX_LOCK_VALUE_BYTES, type StoreOptions, type SyncRequest } from "./store.ts";
import { Sync } from "./sync.ts";
import { Watches } from "./watches.ts";

const LOCK = { ttlSeconds: 3600, lockDelayMs: 0, permits: 1, isShared: false, ifFree: false };

/**
 * Records the requests to a store. While `link.isDown` is set, their outcome is unknown, as behind a pooler without a
 * server.
 */
function start(t: TestContext) {
  const store = new MemoryStore(crypto.randomUUID());
  const call = store.call.bind(store);
  const requests: SyncRequest[] = [];
  const link = { isDown: false };
  t.mock.method(store, "call", async (name: "sync", request: SyncRequest, options: StoreOptions) => {
    requests.push(request);
    if (link.isDown) throw new QuorateError("unavailable", "no answer", "unknown");
    return call(name, request, options);
  });
  const sync = new Sync(store, new Watches(store), 10_000);
  const running = keepProcessRunning();
  atEnd(t, () => sync.close().finally(() => clearInterval(running)));
  const join = (count: number, nameOf: (n: number) => string, value = "") =>
    Array.from({ length: count }, (_, n) => sync.enqueue({ ...LOCK, name: nameOf(n), value }));
  return { sync, requests, link, join };
}

function joinsOf({ queues }: SyncRequest): string[] {
  return queues.flatMap(({ join }) => join.map(({ id }) => id));
}

for (const [names, nameOf] of [
  ["one name", () => "job"],
  ["ever new names", () => crypto.randomUUID()],
] as const) {
  test(`after an outage with calls for ${names}, only the first request's joins have to be cancelled`, async (t) => {
    const { requests, link, join } = start(t);
    link.isDown = true;
    for (let round = 0; round < 4; round++) await Promise.allSettled(join(20, nameOf));
    const [first] = requests.splice(0);
    link.isDown = false;
    await Promise.all(join(20, nameOf));
    const cancelled = requests.flatMap(({ queues }) => queues.flatMap(({ cancel }) => cancel));
    assert.deepEqual(cancelled, joinsOf(first!));
  });
}

test("a failed request also fails the joins that had no room in it, so that they do not pile up", async (t) => {
  const { requests, link, join } = start(t);
  link.isDown = true;
  await Promise.all(join(500, String).map((place) => assert.rejects(place, { code: "unavailable" })));
  assert.equal(requests.length, 1);
});

test("many joins, and joins with large values, are spread over several requests", async (t) => {
  const { requests, join } = start(t);
  await Promise.all(join(2500, (n) => String(n % 30)));
  assert.equal(Math.max(...requests.map((request) => joinsOf(request).length)), 1000);
  await Promise.all(join(50, () => "large", "x".repeat(MAX_LOCK_VALUE_BYTES)));
  assert.ok(requests.every((request) => JSON.stringify(request).length < 1_500_000));
});

test("the renewals of many leases are spread over several requests", async (t) => {
  const { sync, requests } = start(t);
  for (let n = 0; n < 12_000; n++) sync.keep(String(n), 3_600_000, performance.now());
  await until(() => new Set(requests.flatMap(({ renew }) => renew)).size === 12_000);
  assert.equal(Math.max(...requests.map(({ renew }) => renew.length)), 5000);
});
