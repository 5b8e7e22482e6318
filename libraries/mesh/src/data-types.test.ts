import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { member } from "./mesh.fixture.ts";
import type { Mesh } from "./mesh.ts";

const HOUR_MS = 3_600_000;

function writeEachType(mesh: Mesh, options?: { ttlMs: number }): void {
  mesh.counter("app/counter").increment(2, options);
  mesh.set("app/set").add("u7", options);
  mesh.register("app/register").set(1, options);
  mesh.presence("app/presence").track("u7", {}, options);
}

function assertEmpty(mesh: Mesh): void {
  const set = mesh.set("app/set");
  assert.deepEqual(mesh.names("app/"), []);
  assert.deepEqual([set.size, set.values, set.has("u7")], [0, [], false]);
  assert.equal(mesh.counter("app/counter").value, 0);
  assert.deepEqual([mesh.register("app/register").values, mesh.presence("app/presence").list], [[], []]);
}

test("another member can list every type by prefix and delete it", async (t) => {
  const a = await member(t, "a");
  writeEachType(a);
  a.counter("other").increment();
  const b = await member(t, "b", { seeds: [a.address] });
  assert.deepEqual(b.names("app/"), ["app/counter", "app/presence", "app/register", "app/set"]);
  for (const name of b.names("app/")) b.delete(name);
  await b.replicated(2);
  for (const mesh of [a, b]) assertEmpty(mesh);
  assert.deepEqual(a.names(), ["other"]);
  a.set("app/counter").add("now a set");
});

test("every type expires at the writer's time, on all members and after a restart", async (t) => {
  const nowMs = Date.now();
  t.mock.timers.enable({ apis: ["Date"], now: nowMs });
  const dataDir = temporaryDirectory(t);
  const first = await member(t, "a", { dataDir });
  writeEachType(first, { ttlMs: HOUR_MS });
  await first.close();
  const a = await member(t, "a", { dataDir });
  a.presence("app/presence").track("u7", {}, { ttlMs: HOUR_MS });
  const b = await member(t, "b", { seeds: [a.address] });
  t.mock.timers.tick(HOUR_MS - 1);
  assert.equal(b.names("app/").length, 4);
  assert.equal(b.register("app/register").expiresAt, nowMs + HOUR_MS);
  t.mock.timers.tick(1);
  for (const mesh of [a, b]) assertEmpty(mesh);
  await a.close();
});

test("later increments do not extend a counter's window, but a later write replaces a time to live", async (t) => {
  const nowMs = Date.now();
  t.mock.timers.enable({ apis: ["Date"], now: nowMs });
  const a = await member(t, "a");
  writeEachType(a, { ttlMs: HOUR_MS });
  const b = await member(t, "b", { seeds: [a.address] });
  t.mock.timers.tick(HOUR_MS / 2);
  writeEachType(b, { ttlMs: HOUR_MS });
  const counter = b.counter("app/counter");
  counter.increment();
  assert.deepEqual([counter.value, counter.expiresAt], [5, nowMs + HOUR_MS]);
  t.mock.timers.tick(HOUR_MS / 2);
  assert.deepEqual(b.names(), ["app/presence", "app/register", "app/set"]);
  counter.increment(1, { ttlMs: HOUR_MS });
  assert.deepEqual([counter.value, counter.expiresAt], [1, nowMs + 2 * HOUR_MS]);
});

test("an empty value has expired already, and one without a time to live never does", async (t) => {
  const a = await member(t, "a");
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
  const expiries = () => [a.counter("app/counter").expiresAt, a.register("app/register").expiresAt];
  assert.deepEqual(expiries(), [Date.now(), Date.now()]);
  writeEachType(a);
  assert.deepEqual(expiries(), [Infinity, Infinity]);
});

test("an expiry is reported as a change", async (t) => {
  const a = await member(t, "a");
  a.set("users").add("u7", { ttlMs: 300 });
  await once(a, "change");
  if (a.set("users").has("u7")) {
    assert.deepEqual(await once(a, "change"), [{ type: "set", name: "users", keys: ["u7"] }]);
  }
  assert.deepEqual(a.names(), []);
});

test("one key of a presence is read with an entry for each member that tracks it", async (t) => {
  const a = await member(t, "a");
  a.presence("room").track("u7", 1);
  a.presence("room").track("u8", 2);
  const b = await member(t, "b", { seeds: [a.address] });
  b.presence("room").track("u7", 3);
  assert.deepEqual(b.presence("room").get("u7"), [
    { key: "u7", value: 1, member: "a" },
    { key: "u7", value: 3, member: "b" },
  ]);
  assert.deepEqual(b.presence("room").get("u9"), []);
});

test("an invalid time to live is rejected and changes nothing", async (t) => {
  const a = await member(t, "a");
  for (const ttlMs of [0, -1, Number.NaN, Infinity]) {
    assert.throws(() => writeEachType(a, { ttlMs }), /ttlMs must be a positive/);
  }
  const misspelled = { ttlMs: undefined, ttl: 5 };
  assert.throws(() => a.set("app/set").add("u7", misspelled), /ttl is not an option/);
  assertEmpty(a);
});
