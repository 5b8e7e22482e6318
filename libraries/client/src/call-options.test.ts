/** Tests `signal`, `timeoutMs` and the checks of arguments, on all backends. */

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { Etcd } from "./etcd/etcd.ts";
import { type CallOptions, connect, type Quorate } from "./index.ts";
import { RecordingLogger } from "./suites/logger.fixture.ts";
import { startNode, startProxy, startZooKeeperNode } from "./suites/servers.fixture.ts";

const never = (): never => assert.fail("the work must not run");

/** Every call of the client that takes a signal and a timeout, except `watch`, which only etcd has. */
const CALLS: Readonly<Record<string, (q: Quorate, options: CallOptions) => Promise<unknown>>> = {
  get: (q, options) => q.get("a", options),
  list: (q, options) => q.list({ prefix: "a" }, options),
  put: (q, options) => q.put("a", "1", options),
  delete: (q, options) => q.delete({ prefix: "a" }, options),
  txn: (q, options) => q.txn((tx) => tx.put("a", "1"), options),
  live: (q, options) => q.live("a/", undefined, options),
  lease: (q, options) => q.lease(options),
  lock: (q, options) => q.lock("a", never, options),
  tryLock: (q, options) => q.tryLock("a", never, options),
  semaphore: (q, options) => q.semaphore("a", 2, never, options),
  lead: (q, options) => q.lead("a", never, options),
  register: (q, options) => q.register("a", "b:80", options),
  discover: (q, options) => q.discover("a", undefined, options),
  locks: (q, options) => q.locks("a", options),
  breakLock: (q, options) => q.breakLock("a", options),
};

for (const [server, scheme, start] of [
  ["etcd", "etcd", startNode],
  ["ZooKeeper", "zookeeper", startZooKeeperNode],
] as const) {
  test(`${server}: without a cluster, each call obeys its signal and timeoutMs, and fails with the outcome "never"`, async () => {
    // The client's own timeout would never end a call.
    await using q = connect(`${scheme}://127.0.0.1:1`, { timeoutMs: Infinity, logger: new RecordingLogger() });
    const check = async ([name, call]: readonly [string, (typeof CALLS)[string]]): Promise<void> => {
      const stop = new AbortController();
      await assert.rejects(
        call(q, { timeoutMs: 20, signal: stop.signal }),
        { code: "unavailable", outcome: "never" },
        name,
      );
      assert.equal(getEventListeners(stop.signal, "abort").length, 0, name);
      const pending = call(q, { signal: stop.signal });
      stop.abort("enough");
      if (name === "lead") assert.equal(await pending, undefined);
      else await assert.rejects(pending, { code: "cancelled", outcome: "never", cause: "enough" }, name);
      await assert.rejects(call(q, { signal: stop.signal }), { code: "cancelled" }, name);
      await assert.rejects(call(q, { timeout: 1 } as CallOptions), /did you mean timeoutMs/, name);
    };
    await Promise.all(Object.entries(CALLS).map(check));
    await q.close();
    for (const [name, call] of Object.entries(CALLS)) await assert.rejects(call(q, {}), { code: "closed" }, name);
  });

  test(`${server}: a call's timeout can be longer than the client's`, async () => {
    await using q = connect(`${scheme}://127.0.0.1:1`, { timeoutMs: 1 });
    const outlasts = async ([name, call]: readonly [string, (typeof CALLS)[string]]): Promise<void> => {
      const pending = call(q, { timeoutMs: Infinity, signal: AbortSignal.timeout(150) });
      await (name === "lead" ? pending : assert.rejects(pending, { code: "cancelled" }));
    };
    await Promise.all(Object.entries(CALLS).map(outlasts));
  });

  test(`${server}: calls that give up`, async (t) => {
    const { address, client } = await start(t);
    const other = client();

    await t.test("a write that was cancelled while its connection was being opened is never sent", async (t) => {
      const proxy = await startProxy(t, address);
      proxy.cut();
      const stop = new AbortController();
      const put = proxy.client.put("unsent", "1", { signal: stop.signal });
      await until(() => proxy.accepted > 0);
      stop.abort();
      await assert.rejects(put, { code: "cancelled", outcome: "never" });
      proxy.repair("late");
      await proxy.client.put("later", "1");
      assert.equal(await other.get("unsent"), undefined);
    });

    await t.test("a write that was cancelled after it was sent has an unknown outcome", async (t) => {
      const proxy = await startProxy(t, address);
      const lease = await proxy.client.lease();
      proxy.loseReplies("10.0.0.1");
      const stop = new AbortController();
      const put = lease.put("sent", "10.0.0.1", { signal: stop.signal });
      await until(async () => (await other.get("sent")) !== undefined);
      stop.abort();
      await assert.rejects(put, { code: "cancelled", outcome: "unknown" });
      proxy.disconnect();
    });

    await t.test("a call with many requests causes no warning about its listeners", async (t) => {
      const warnings = t.mock.method(process, "emitWarning");
      await Promise.all(Array.from({ length: 12 }, (_, index) => other.put(`many/${index}`, "1")));
      assert.equal((await other.list({ prefix: "many/" }, { timeoutMs: 60_000 })).length, 12);
      assert.equal(warnings.mock.callCount(), 0);
    });

    await t.test("a transaction whose function outlasts the timeout does not commit", async () => {
      const { promise: slow, resolve: finish } = Promise.withResolvers<void>();
      const txn = other.txn((tx) => slow.then(() => tx.put("slow", "1")), { timeoutMs: 1 });
      await assert.rejects(txn, { code: "unavailable", outcome: "never" });
      finish();
      await other.put("later", "2");
      assert.equal(await other.get("slow"), undefined);
    });

    await t.test("a wait for a held lock ends as busy, and leaves the queue", async (t) => {
      const q = client();
      const waiting = async (name: string): Promise<number | undefined> => (await other.locks(name))[0]?.waiting;
      const waits = {
        lock: (options: CallOptions) => q.lock("held", never, options),
        lead: (options: CallOptions) => q.lead("held", never, options),
        semaphore: (options: CallOptions) => q.semaphore("held", 1, never, options),
      };
      await other.semaphore("held", 1, async ({ name }) => {
        for (const wait of Object.values(waits)) {
          // Capture the call's timer, so that it fires exactly when the call is waiting in the queue.
          const timers = t.mock.method(globalThis, "setTimeout");
          const call = wait({ timeoutMs: 123_456 });
          const timer = timers.mock.calls.find((each) => each.arguments[1] === 123_456)!;
          timers.mock.restore();
          await until(async () => (await waiting(name)) === 1);
          // The waiter has been told of the holder by the time that its client gets this answer.
          await q.locks(name);
          timer.arguments[0]();
          await assert.rejects(call, { code: "busy", outcome: "never" });
          await until(async () => (await waiting(name)) === 0);
        }
      });
    });

    await t.test("the writes of a held lock take options, and a wait's signal no longer matters", async () => {
      const stop = new AbortController();
      const options = { signal: stop.signal };
      await other.lock(
        "door",
        async (lock) => {
          stop.abort();
          assert.ok(!lock.signal.aborted);
          for (const write of [
            lock.put("door", "1", options),
            lock.delete("door", options),
            lock.txn(never, options),
          ]) {
            await assert.rejects(write, { code: "cancelled", outcome: "never" });
          }
        },
        options,
      );
    });
  });
}

test("a wrong argument is rejected with its name", async () => {
  await using q = connect("127.0.0.1:1");
  const wrong = 7 as never;
  for (const [call, message] of [
    [q.lock("a", never, { ttlMs: 30 }), /^RangeError: ttlMs is 30, but must be at least 2000/],
    [q.lease({ ttlMs: 30 }), /^RangeError: ttlMs is 30/],
    [q.register("a", "b", { ttlMs: 30 }), /^RangeError: ttlMs is 30/],
    [q.lease(wrong), /^TypeError: the options must be an object/],
    [q.lock("a", never, { lockDelayMs: 60_001 }), /^RangeError: lockDelayMs/],
    [q.lock("a", wrong), /^TypeError: work is 7/],
    [q.semaphore("a", 2, never, { shared: true } as never), /^TypeError: shared is not an option/],
    [q.lead("a", never, { shared: true } as never), /^TypeError: shared is not an option/],
    [q.put("a", "1", AbortSignal.abort() as never), /^TypeError: the options must be an object/],
    [
      q.txn((tx) => Reflect.apply(tx.put, tx, ["a", "1", { ttlMs: 5000 }]) as void),
      /^TypeError: this call takes no options/,
    ],
    [q.every("a", 1000, never, { timeoutMs: 5 } as never), /^TypeError: timeoutMs is not an option/],
    [q.every("a", 1000, never, { maxRunMs: 0 }), /^RangeError: maxRunMs is 0/],
    [q.list({ prefix: "a", limit: 5 } as never), /^TypeError: keys.limit is not an option/],
    [q.delete({} as never), /^TypeError: prefix is undefined/],
    [q.get({ prefix: "a" } as never), /^TypeError: a key must be/],
    [q.live("a", { timeoutMs: 5 } as never), /^TypeError: onChange is an object/],
    [q.watch("a", { after: -1 }), /^RangeError: after/],
    [q.close({ timeout: 5 } as never), /^TypeError: timeout is not an option/],
  ].map(([promise, pattern]) => [(promise as Promise<unknown>).then(never, String), pattern as RegExp] as const)) {
    assert.match(await call, message);
  }
  assert.throws(() => connect("a:1", { tls: { cacert: "" } as never }), /tls.cacert is not an option/);
  assert.throws(() => connect("a:1", { tls: { ca: "ca.pem" } }), /TypeError.*contents of PEM files/);
  assert.throws(() => connect("a:1", { password: "a" }), /password needs the user option/);
  assert.throws(() => connect("a:1", { user: "a" }), /user needs the password option/);
  assert.throws(() => connect("a:1", { username: "" } as never), /username is not an option/);
  assert.throws(() => connect({ timeoutMs: 5 } as never, {}), /options go into the second argument/);
  assert.throws(() => connect({ host: "db" } as never), /host is not an option/);
});

test("closing a watch ends a loop that is waiting, and its timeout only limits its start", async (t) => {
  const q = (await startNode(t)).client();
  const timers = t.mock.method(globalThis, "setTimeout");
  const cleared = t.mock.method(globalThis, "clearTimeout");
  const changes = await q.watch("a", { timeoutMs: 123_456 });
  const timer = timers.mock.calls.find((each) => each.arguments[1] === 123_456)!.result;
  assert.ok(cleared.mock.calls.some((each) => each.arguments[0] === timer));
  await q.put("a", "1");
  assert.equal((await changes.next()).value?.value, "1");
  const next = changes.next();
  await changes.close();
  assert.equal((await next).done, true);
  await assert.rejects(q.watch("a", { signal: AbortSignal.abort() }), { code: "cancelled" });
});

test("a listener's error is logged, and its live map or discovery keeps updating", async (t) => {
  const logger = new RecordingLogger();
  const q = (await startNode(t)).client({ logger });
  const failure = new Error("no paper");
  await using map = await q.live("a/", () => assert.fail(failure));
  // oxlint-disable-next-line typescript/no-misused-promises -- JavaScript programs do pass async listeners.
  await using _ = await q.discover("web", () => Promise.reject(failure));
  await q.put("a/1", "1");
  await q.put("a/2", "2");
  await q.register("web", "a:80");
  await until(() => logger.errors.length === 3);
  assert.deepEqual([map.size, logger.errors], [2, [failure, failure, failure]]);
});

test("a registration that is cancelled during its write ends its lease without waiting for the answer", async (t) => {
  const { address, client } = await startNode(t);
  const other = client();
  const proxy = await startProxy(t, address);
  const sessions = t.mock.method(Etcd.prototype, "openSession");
  proxy.loseReplies("10.0.0.1");
  const stop = new AbortController();
  const registering = proxy.client.register("web", "10.0.0.1", { signal: stop.signal });
  await until(async () => (await other.list({ prefix: "web" })).length > 0);
  const session = await sessions.mock.calls[0]!.result!;
  stop.abort();
  await assert.rejects(registering, { code: "cancelled" });
  assert.ok(session.signal.aborted);
  proxy.disconnect();
});
