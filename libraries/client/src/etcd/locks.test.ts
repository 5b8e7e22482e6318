/** Tests what the client's locks cost on etcd's API, and how they clean up their shared lease. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test, type TestContext } from "node:test";

import { Status } from "@quorate/grpc";
import { GrpcConnection } from "@quorate/grpc/client";
import { until } from "@quorate/testkit/wait";

import type { Lock } from "../index.ts";
import { startNode, startProxy } from "../suites/servers.fixture.ts";
import { Validity } from "../validity.ts";
import { QueueWatches } from "./lock-watches.ts";
import { QueueCache } from "./queue-cache.ts";

const numbers = (length: number): readonly number[] => Array.from({ length }, (_, n) => n);

/** Returns a function that lists the methods of the unary calls since it was last called. */
function recordCalls(t: TestContext): () => readonly string[] {
  const { mock } = t.mock.method(GrpcConnection.prototype, "unary");
  return () => {
    const methods = mock.calls.map((call) => call.arguments[0].path.split("/").at(-1)!);
    mock.resetCalls();
    // On a slow machine, the client may look after its lease meanwhile.
    return methods.filter((method) => method !== "LeaseKeepAlive" && method !== "LeaseTimeToLive");
  };
}

/** Runs `between` once, when the answer to the next call of a method has arrived, but before the client gets it. */
function afterNext(t: TestContext, method: string, between: () => Promise<unknown>): void {
  const { unary } = GrpcConnection.prototype; // oxlint-disable-line typescript/unbound-method
  let isDone = false;
  t.mock.method(
    GrpcConnection.prototype,
    "unary",
    async function (this: GrpcConnection, ...call: Parameters<typeof unary>) {
      const isNext = !isDone && call[0].path.endsWith(`/${method}`);
      isDone ||= isNext;
      const answer = await unary.apply(this, call);
      if (isNext) await between();
      return answer;
    },
  );
}

test("free locks cost two requests, however many are taken in one turn of the event loop", async (t) => {
  const q = (await startNode(t)).client();
  const calls = recordCalls(t);
  await q.lock("first", () => {}, { ttlMs: 2001, lockDelayMs: 1 });
  assert.deepEqual(calls(), ["LeaseGrant", "Txn", "Txn"]);
  await Promise.all(numbers(50).map((n) => q.lock(`order-${n}`, () => {}, { ttlMs: 3000, lockDelayMs: 1000 })));
  assert.deepEqual(calls(), ["Txn", "Txn"]);
  // More than that would exceed the servers' limit of operations, and would be sent again one by one.
  await Promise.all(numbers(100).map((n) => q.lock(`order-${n}`, () => {}, { ttlMs: 3000, lockDelayMs: 1000 })));
  assert.ok(calls().length <= 4);
});

test("a lease lasts for the TTL and the lock-delay, each rounded up to seconds", async (t) => {
  const q = (await startNode(t)).client();
  const unary = t.mock.method(GrpcConnection.prototype, "unary");
  await q.lock("jobs", () => {}, { ttlMs: 2001, lockDelayMs: 1 });
  assert.equal(Reflect.get(Object(unary.mock.calls[0]!.arguments[1]), "ttl"), 4);
});

test("all waiting calls share one stream", async (t) => {
  const q = (await startNode(t)).client();
  const streams = t.mock.method(GrpcConnection.prototype, "stream");
  await Promise.all(numbers(200).map((n) => q.lock(`order-${n % 20}`, () => {})));
  assert.equal(streams.mock.callCount(), 1);
});

test("a client that waits for the same lock again does not read its queue again", async (t) => {
  const q = (await startNode(t)).client();
  const calls = recordCalls(t);
  for (let round = 0; round < 20; round++) await Promise.all(numbers(2).map(() => q.lock("jobs", () => {})));
  // On a slow machine, the client may end the unused watch between two rounds.
  assert.ok(calls().filter((method) => method === "Range").length < 10);
});

test("a waiter whose read of the queue is refused loses its place, and the next one begins a new watch", async (t) => {
  const q = (await startNode(t)).client();
  const { unary } = GrpcConnection.prototype; // oxlint-disable-line typescript/unbound-method
  let isRefused = true;
  t.mock.method(GrpcConnection.prototype, "unary", function (this: GrpcConnection, ...call: Parameters<typeof unary>) {
    const refusal = { code: Status.permissionDenied, message: "permission denied", isUnknown: false };
    return isRefused && call[0].path.endsWith("/Range") ? Promise.resolve(refusal) : unary.apply(this, call);
  });
  let next: Promise<string> | undefined;
  const holding = q.lock("jobs", async ({ signal }) => {
    await assert.rejects(
      q.lock("jobs", () => {}),
      { code: "lost" },
    );
    await until(() => signal.aborted);
    isRefused = false;
    next = q.lock("jobs", () => "held");
    await until(async () => (await q.locks("jobs"))[0]?.waiting === 1);
  });
  await assert.rejects(holding, { code: "lost" });
  assert.equal(await next, "held");
});

test("a lock's signal has aborted even if it is first read after the release", async (t) => {
  const q = (await startNode(t)).client();
  const { signal } = await q.lock("jobs", (lock) => lock);
  assert.equal(signal.reason.code, "lost");
});

test("a lock uses its key again, so that the servers do not collect deleted keys in its range", async (t) => {
  const q = (await startNode(t)).client();
  const key = () => q.lock("jobs", async () => (await q.locks("jobs"))[0]?.holders[0]?.id);
  assert.equal(await key(), await key());
});

test("a request that is refused does not fail the others in its transaction", async (t) => {
  const q = (await startNode(t)).client();
  const calls = ["", "x".repeat(1_800_000), ""].map((value, n) => q.lock(`order-${n}`, () => "held", { value }));
  await assert.rejects(calls[1]!, { code: "refused" });
  assert.deepEqual([await calls[0], await calls[2]], ["held", "held"]);
});

test("a call whose answer is lost joins again, and its first entry is removed although the lease lives on", async (t) => {
  const { address, client } = await startNode(t);
  const [proxy, other] = [await startProxy(t, address), client()];
  await proxy.client.lock("kept", async ({ put }) => {
    proxy.loseReplies("orders/lock-");
    const tried = proxy.client.tryLock("orders", async () => (await other.locks("orders"))[0]?.waiting);
    await until(async () => (await other.locks("orders")).length === 1);
    proxy.disconnect();
    assert.deepEqual(await tried, { isAcquired: true, value: 0 });
    await put("still", "held");
  });
});

test("a delayed release does not remove the entry of a later call", async (t) => {
  const { address } = await startNode(t);
  const proxy = await startProxy(t, address);
  let delayed: Promise<() => Promise<unknown>> | undefined;
  await proxy.client.lock("orders", () => void (delayed = proxy.delayRequest("orders/lock-")));
  await proxy.client.lock("orders", async ({ put }) => {
    await (
      await delayed!
    )();
    await put("still", "held");
  });
});

test("a holder notices a break that happens while its connection is down", async (t) => {
  const { address, client } = await startNode(t);
  const [proxy, other] = [await startProxy(t, address), client()];
  const streams = t.mock.method(GrpcConnection.prototype, "stream");
  const work = async ({ signal }: Lock): Promise<void> => {
    await until(() => streams.mock.callCount() > 0);
    proxy.cut();
    await other.breakLock("orders");
    proxy.repair("lost");
    await once(signal, "abort");
  };
  await assert.rejects(proxy.client.lock("orders", work, { ttlMs: 600_000 }), { code: "lost" });
});

test("a waiter gets a lock that is released while its read of the queue is under way", async (t) => {
  const q = (await startNode(t)).client();
  let release!: () => void;
  const holding = q.lock("jobs", () => new Promise<void>((resolve) => (release = resolve)));
  // Two more round trips give the watch time to report the release.
  afterNext(t, "Range", () => (release(), holding.then(() => q.put("a", "1")).then(() => q.put("a", "2"))));
  assert.equal(await q.lock("jobs", () => "held", { timeoutMs: 20_000 }), "held");
});

test("breaking a lock spares a holder that has taken it after the holders were read", async (t) => {
  const { client } = await startNode(t);
  const [q, operator] = [client(), client()];
  let breaking!: Promise<number>;
  let onHeld!: () => void;
  await q.lock(
    "jobs",
    () =>
      new Promise<void>((release) => {
        afterNext(t, "Range", () => new Promise<void>((resolve) => ((onHeld = resolve), release())));
        breaking = operator.breakLock("jobs");
      }),
  );
  assert.equal(await q.lock("jobs", () => (onHeld(), breaking)), 0);
});

test("a lease whose renewal is overdue takes no new lock", async (t) => {
  const q = (await startNode(t)).client();
  await q.lock("jobs", () => {});
  const calls = recordCalls(t);
  t.mock.getter(Validity.prototype, "leftMs", () => 4000);
  await q.lock("jobs", () => {});
  assert.ok(calls().includes("LeaseGrant"));
});

test("the search for forgotten entries spares a key that a new call has taken meanwhile", async (t) => {
  const q = (await startNode(t)).client();
  const { unary } = GrpcConnection.prototype; // oxlint-disable-line typescript/unbound-method
  let [onListed, onSwept, deliver]: (() => void)[] = [];
  let isListed = false;
  // The search lists the first call's key, and sees the answer only after the release. Its deletion then arrives after
  // the second call.
  const first = q.lock("jobs", () => new Promise<void>((resolve) => (onListed = resolve)));
  const deleting = new Promise<void>((onDeleting) => {
    t.mock.method(
      GrpcConnection.prototype,
      "unary",
      async function (this: GrpcConnection, ...call: Parameters<typeof unary>) {
        const isDeletion = JSON.stringify(call[1]).includes('"before"');
        if (isDeletion) await new Promise<void>((resolve) => ((deliver = resolve), onDeleting()));
        const answer = await unary.apply(this, call);
        if (isDeletion) onSwept!();
        if (call[0].path.endsWith("/LeaseTimeToLive") && !isListed) await ((isListed = true), onListed!(), first);
        return answer;
      },
    );
  });
  await deleting;
  await q.lock("jobs", async ({ put }) => {
    await new Promise<void>((resolve) => ((onSwept = resolve), deliver!()));
    await put("still", "held");
  });
});

/** Lets each of `count` clients join a lock's queue in turn, behind a holder. */
async function lineUp(t: TestContext, count: number, options: (n: number) => object = () => ({})) {
  const node = await startNode(t);
  const observer = node.client();
  const first = await observer.acquire("jobs");
  const places = [];
  for (const n of numbers(count)) {
    const controller = new AbortController();
    const held = node.client().acquire("jobs", { ...options(n), signal: controller.signal });
    places.push({ held, giveUp: () => (controller.abort(), held.catch(() => {})) });
    await until(async () => (await observer.locks("jobs"))[0]?.waiting === n + 1);
  }
  return { observer, first, places };
}

test("a handover wakes only the clients at the front of a long queue", async (t) => {
  const loads = t.mock.method(QueueCache.prototype, "load");
  const { first, places } = await lineUp(t, 24);
  // Each client reads the queue, and those that are far from the front then read their one entry.
  await until(() => loads.mock.callCount() >= 24 + 20);
  await Promise.all(loads.mock.calls.map(({ result }) => result!));
  const { mock } = t.mock.method(QueueCache.prototype, "apply");
  let holder = first;
  for (const { held } of places) {
    await holder.close();
    holder = await held;
  }
  await holder.close();
  const events = mock.calls.flatMap((call) => call.arguments[0]).length;
  // Former holders hear of a few more changes, because they may ask again. Watching the queue would cost about 600.
  assert.ok(events <= 24 * 9, `${events} events`);
});

test("a waiter far from the front gets the lock in turn, whoever gives up before it", async (t) => {
  const { first, places } = await lineUp(t, 14, (n) => ({ shared: n >= 12 }));
  for (const n of [9, 10, 6, 11, 1, 2]) await places[n]!.giveUp();
  const granted: number[] = [];
  for (const [n, { held }] of places.entries()) {
    held.then(
      () => granted.push(n),
      () => {},
    );
  }
  let holder = first;
  for (const n of [0, 3, 4, 5, 7, 8]) {
    await holder.close();
    holder = await places[n]!.held;
    assert.equal(granted.at(-1), n);
  }
  await holder.close();
  for (const reader of await Promise.all([places[12]!.held, places[13]!.held])) await reader.close();
  assert.equal(granted.length, 8);
});

test("a waiter far from the front notices that its entry was deleted", async (t) => {
  const joins = t.mock.method(QueueWatches.prototype, "add");
  const loads = t.mock.method(QueueCache.prototype, "load");
  const { observer, first, places } = await lineUp(t, 6);
  const [, place] = joins.mock.calls.findLast((call) => call.arguments[1].token > first.token)!.arguments;
  await until(() =>
    loads.mock.calls.some((call) => (call.this as QueueCache).blocker && (call.this as QueueCache).places.has(place)),
  );
  const failure = assert.rejects(places.pop()!.held, { code: "lost" });
  await observer.delete(place.id);
  await failure;
  for (const { giveUp } of places) await giveUp();
});
