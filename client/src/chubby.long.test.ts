import assert from "node:assert/strict";
import { test } from "node:test";

import { Chubby } from "@quorate/chubby/client";
import { testLiveMaps } from "./suites/live-maps.fixture.ts";
import { testLocks } from "./suites/locks.fixture.ts";
import { CELL_QUEUES } from "./suites/queues.fixture.ts";
import { testRecipes } from "./suites/recipes.fixture.ts";
import { startLockNode } from "./suites/servers.fixture.ts";

testLiveMaps("Chubby", startLockNode);
testLocks("Chubby", startLockNode, CELL_QUEUES);
testRecipes("Chubby", startLockNode, CELL_QUEUES);

test("Chubby: keys are written, read, listed, changed in a transaction and deleted", async (t) => {
  const { client } = await startLockNode(t);
  const [a, b] = [client(), client()];
  assert.equal(await a.get("a/1"), undefined);
  const revision = await a.put("a/1", "1");
  await a.put("a/b/2", "2");
  await a.put("c", "3");
  const entries = await b.list({ prefix: "a/" });
  assert.deepEqual(
    entries.map(({ key, value }) => [key, value]),
    [
      ["a/1", "1"],
      ["a/b/2", "2"],
    ],
  );
  assert.equal(entries[0]!.revision, revision);
  const add = () => a.txn(async (tx) => tx.put("n", String(Number((await tx.get("n")) ?? 0) + 1)));
  await Promise.all([add(), add(), add()]);
  assert.equal(await b.get("n"), "3");
  await a.txn(async (tx) => ((await tx.get("n")) === "3" ? tx.delete("n") : undefined));
  assert.equal(await b.get("n"), undefined);
  assert.equal(await a.delete({ prefix: "a/" }), 2);
  assert.equal(await a.delete("a/1"), 0);
  const several = a.txn((tx) => {
    tx.put("c", "4");
    tx.put("d", "4");
  });
  await assert.rejects(several, { code: "refused", message: /one by one under a lock/ });
  await assert.rejects(a.members(), { code: "refused", message: /quorate status/ });
});

test("Chubby: keys of a lease disappear with it", async (t) => {
  const { client } = await startLockNode(t);
  const [a, b] = [client(), client()];
  const lease = await a.lease({ ttlMs: 10_000 });
  await lease.put("nodes/a", "10.0.0.1");
  await lease.put("nodes/a", "10.0.0.2");
  assert.equal(await b.get("nodes/a"), "10.0.0.2");
  await lease.close();
  assert.equal(await b.get("nodes/a"), undefined);
  await assert.rejects(lease.put("nodes/a", "10.0.0.1"), { code: "closed", outcome: "never" });
});

test("Chubby: a lease writes its key again after another client has deleted it", async (t) => {
  const { client } = await startLockNode(t);
  const [a, b] = [client(), client()];
  const lease = await a.lease({ ttlMs: 10_000 });
  await lease.put("nodes/a", "1");
  assert.equal(await b.delete("nodes/a"), 1);
  await lease.put("nodes/a", "2");
  assert.equal(await b.get("nodes/a"), "2");
  await lease.close();
});

test("Chubby: a deletion removes the empty file of a key, so that a lease can write it", async (t) => {
  const { client } = await startLockNode(t);
  const q = client();
  await q.put("nodes/a", "1");
  // This leaves an empty file, as does a write that is interrupted after it has created the file.
  await q.txn(async (tx) => ((await tx.get("nodes/a")) === "1" ? tx.delete("nodes/a") : undefined));
  assert.equal(await q.delete("nodes/a"), 0);
  assert.equal(await q.delete("nodes"), 0);
  await (await q.lease({ ttlMs: 10_000 })).put("nodes/a", "2");
  assert.equal(await q.get("nodes/a"), "2");
});

test("Chubby: after a lock was broken its holder can write nothing through it", async (t) => {
  const { address, client } = await startLockNode(t);
  const [a, b] = [client(), client()];
  const tokens: number[] = [];
  const lost = a.lock("jobs", async (lock) => {
    tokens.push(lock.token);
    await lock.put("owner", "a");
    const next = b.lock("jobs", async ({ put, token }) => {
      tokens.push(token);
      await put("owner", "b");
    });
    const signal = AbortSignal.timeout(100);
    const busy = b.lock("jobs", () => assert.fail("the lock is held"), { signal });
    await assert.rejects(busy, { code: "cancelled" });
    await CELL_QUEUES.revoke(address, "jobs");
    await next;
    const refused = { code: "lost", outcome: "never" };
    await assert.rejects(lock.put("owner", "a"), refused);
    await assert.rejects(lock.put("new", "a"), refused);
    await assert.rejects(lock.delete("owner"), refused);
    assert.ok(lock.signal.aborted);
  });
  await assert.rejects(lost, { code: "lost" });
  assert.equal(await b.get("owner"), "b");
  assert.equal(await b.get("new"), undefined);
  assert.ok(tokens[1]! > tokens[0]!);
  assert.equal(await b.lead("jobs", () => "led"), "led");
});

test("Chubby: a write continues in a new session if the last one has expired unnoticed", async (t) => {
  const { client } = await startLockNode(t);
  const q = client();
  /** If set, the session is ended just before the next call with this name. */
  let last: string | undefined;
  const call = Reflect.get(Chubby.prototype, "call");
  const expiring: typeof call = async function (this: Chubby, name, body, repetition) {
    if (name === last) {
      last = undefined;
      await call.call(this, "end", { session: Reflect.get(body, "session") });
    }
    return call.call(this, name, body, repetition);
  };
  t.mock.method(Chubby.prototype, "call", expiring);
  last = "open";
  await q.put("a", "1");
  assert.equal(await q.get("a"), "1");
  last = "setSequencer";
  await q.lock("jobs", ({ put }) => put("a", "2"));
  assert.equal(last, undefined);
  // If the session expires during the write itself, an earlier attempt may have been executed, so the outcome is
  // unknown.
  last = "set";
  await assert.rejects(q.put("a", "3"), { outcome: "unknown" });
  assert.equal(await q.get("a"), "2");
});

test("Chubby: a lock below the file of another one is refused, as is a value of one above", async (t) => {
  const { client } = await startLockNode(t);
  const q = client();
  const below = q.lock("rooms", () => q.lock("rooms/daily", () => {}));
  await assert.rejects(below, { code: "refused", message: "/locks/rooms is a file" });
  await q.lock("halls/daily", () => {});
  const above = q.lock("halls", () => {}, { value: "me" });
  await assert.rejects(above, { code: "refused", message: "/locks/halls is a directory" });
});

test("Chubby: the deletion of a prefix that fails after the first key has an unknown outcome", async (t) => {
  const { address, client } = await startLockNode(t);
  const q = client();
  await q.put("c/1", "1");
  // The file of a held lock cannot be deleted.
  const refused = q.lock("/c/2", async () => q.delete({ prefix: "c/" }), { value: "holder" });
  await assert.rejects(refused, { code: "busy", outcome: "unknown" });
  assert.equal(await q.get("c/1"), undefined);

  await q.put("a/1", "1");
  await q.put("a/2", "2");
  const open = Reflect.get(Chubby.prototype, "open");
  t.mock.method(Chubby.prototype, "open", async function (this: Chubby, path: string, how = {}) {
    if (path === "/a/2") await CELL_QUEUES.revoke(address, "jobs");
    return open.call(this, path, how);
  });
  const lost = q.lock("jobs", (lock) => lock.delete({ prefix: "a/" }));
  await assert.rejects(lost, { code: "lost", outcome: "unknown" });
  assert.deepEqual([await q.get("a/1"), await q.get("a/2")], [undefined, "2"]);
});
