import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import { VersionVector } from "@quorate/clocks";
import { until } from "@quorate/testkit/wait";

import type { Mesh } from "./mesh.ts";
import { member } from "./mesh.fixture.ts";

test("100 messages of one turn reach the subscribers of every member, one by one and in order", async (t) => {
  const a = await member(t, "a");
  const b = await member(t, "b", { seeds: [a.address] });
  const c = await member(t, "c", { seeds: [b.address] });
  const inboxes = [a, b, c].map((mesh) => {
    const inbox: unknown[] = [];
    mesh.subscribe("news", (message, publisher) => inbox.push([publisher, message]));
    mesh.subscribe("other", () => inbox.push("wrong topic"));
    return inbox;
  });
  const messages = Array.from({ length: 100 }, (_, i) => (i % 2 ? { i } : Uint8Array.of(i)));
  for (const message of messages) a.publish("news", message);
  await until("all have the messages", () => inboxes.every(({ length }) => length >= 100));
  const expected = messages.map((message) => ["a", message]);
  for (const inbox of inboxes) assert.deepEqual(inbox, expected);
});

test("the largest messages arrive, and so does one that is published just before leaving", async (t) => {
  const a = await member(t, "a");
  const b = await member<{ files: Uint8Array }>(t, "b", { seeds: [a.address] });
  const sizes: number[] = [];
  b.subscribe("files", ({ length }) => sizes.push(length));
  const expected = [100_000, 512 << 10, 512 << 10, 0];
  for (const size of expected) a.publish("files", new Uint8Array(size));
  await a.close();
  await until("b has the messages", () => sizes.length === expected.length);
  assert.deepEqual(sizes, expected);
  assert.throws(() => a.publish("files", 1), { code: "closed" });
});

test("unsubscribing takes effect at once, and each subscriber gets its own copy", async (t) => {
  const a = await member<{ t: Uint8Array }>(t, "a");
  const seen: number[] = [];
  const unsubscribe = a.subscribe("t", (bytes) => {
    seen.push(-bytes[0]!);
    bytes.fill(0);
    unsubscribe();
  });
  a.subscribe("t", (bytes) => seen.push(bytes[0]!));
  const reused = Buffer.of(1);
  a.publish("t", reused);
  a.publish("t", reused.fill(2));
  await until(() => seen.includes(2));
  assert.deepEqual(seen, [-1, 1, 2]);
});

test("the compiler checks topics and messages against the types that were given to join", async (t) => {
  interface Messages {
    news: { title: string };
    [room: `room/${string}`]: string;
  }
  const a = (await member<Messages>(t, "a")) satisfies Mesh;
  const seen: string[] = [];
  a.subscribe("news", ({ title }) => seen.push(title));
  a.subscribe("room/1", (line) => seen.push(line));
  a.publish("news", { title: "Hello" });
  a.publish("room/1", "Hi");
  await until(() => seen.length === 2);
  assert.deepEqual(seen, ["Hello", "Hi"]);
  // @ts-expect-error The topic is misspelt.
  a.publish("nwes", { title: "Hello" });
  // @ts-expect-error The message belongs to another topic.
  a.publish("news", "Hi");
  // Functions that take any mesh, such as `createAdapter`, accept this one.
  assert.ok(a satisfies Mesh);
});

test("a version travels as its JSON form, also within a message or a register", async (t) => {
  const [a, version, inbox] = [await member(t, "a"), VersionVector.of([["ada", 2]]), [] as unknown[]];
  a.subscribe("t", (message) => inbox.push(message));
  a.publish("t", version);
  a.publish("t", { versions: [version] });
  a.register<unknown>("r").set(version);
  await until(() => inbox.length === 2);
  assert.deepEqual([...inbox, a.register("r").values], [{ ada: 2 }, { versions: [{ ada: 2 }] }, [{ ada: 2 }]]);
});

test("invalid messages and tags are rejected", async (t) => {
  const a = await member(t, "a");
  assert.throws(() => a.publish("t", undefined), TypeError);
  assert.throws(() => a.publish("t", { at: new Date() }), /message.at is a Date/);
  assert.throws(() => a.publish("t", "é".repeat(300_000)), { name: "RangeError" });
  assert.throws(() => a.setTags({ url: "x".repeat(512) }), /the limit is 512/);
  await assert.rejects(member(t, "b", { tags: JSON.parse('{"port":80}') }), /port must be a string/);
});

test("all members agree on a key's owner, and follow changes of the tags", async (t) => {
  const a = await member(t, "a", { pruneAfterMs: 60_000, tags: { role: "web" } });
  const b = await member(t, "b", { pruneAfterMs: 60_000, seeds: [a.address], tags: { role: "worker" } });
  await until(() => a.members.length === 2);
  const keys = Array.from({ length: 100 }, (_, i) => `user/${i}`);
  const [atA, atB] = [a, b].map((mesh) => keys.map((key) => mesh.owner(key).name));
  assert.deepEqual(atA, atB);
  assert.equal(new Set(atA).size, 2);
  const worker = { name: "b", address: b.address, tags: { role: "worker" } };
  assert.deepEqual(a.owner("job", { role: "worker" }), worker);

  b.setTags({ role: "draining" });
  assert.deepEqual(await once(a, "update"), [{ ...worker, tags: { role: "draining" } }]);
  assert.equal(a.owner("job", { role: "worker" }), undefined);
});
