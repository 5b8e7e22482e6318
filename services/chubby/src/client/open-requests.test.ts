/** `Chubby.lock` takes a free lock with one request, and that request may be lost, repeated or delayed. */

import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { test, type TestContext } from "node:test";

import { NodeFailure } from "@quorate/calls";
import { until } from "@quorate/testkit/wait";

import { closeFirst, SETTINGS, startCell } from "../cell.fixture.ts";
import type { ChubbyServer } from "../gateway/server.ts";
import { Chubby } from "./chubby.ts";
import { refusal } from "./errors.ts";
import { masterOf } from "./master-client.fixture.ts";

/** No lease ends during a test, and a KeepAlive is answered only if there is an event. */
const settings = { ...SETTINGS, leaseMs: 1_200_000, holdMs: 600_000 };

/** Decides what happens to one attempt of a call. `send` passes it on to the cell. */
type Intercept = (name: string, send: () => Promise<unknown>) => Promise<unknown>;

async function setUp(t: TestContext) {
  let server: ChubbyServer | undefined;
  const endpoints = [await startCell(t, { settings }, (started) => (server = started))];
  const [cell, other] = [new Chubby({ endpoints, settings }), new Chubby({ endpoints, settings })];
  for (const client of [cell, other]) closeFirst(t, client);
  await other.connect();
  const master = masterOf(cell);
  const ask = master.send.bind(master);
  /** The names of the requests that the client has sent, except those for its session. */
  const sent: string[] = [];
  let current: Intercept = (_name, send) => send();
  let hasFailedOver = false;
  let failOver: ((epoch: number) => void) | undefined;
  master.send = (name, ...rest) => {
    if (name === "keepAlive" && !hasFailedOver) {
      const failover = new Promise((resolve) => (failOver = (epoch) => resolve({ type: "failover", epoch })));
      return Promise.race([ask(name, ...rest), failover.finally(() => (hasFailedOver = true))]);
    }
    if (["begin", "keepAlive", "end"].includes(name)) return ask(name, ...rest);
    sent.push(name);
    return current(name, () => ask(name, ...rest));
  };
  await cell.connect();
  const { handles } = Reflect.get(server!, "cell") as { readonly handles: { readonly size: number } };
  const intercept = (next: Intercept): void => void (current = next);
  return { cell, other, server: server!, handles, sent, intercept, failOver: (epoch: number) => failOver!(epoch) };
}

function noAnswer(): NodeFailure {
  return new NodeFailure("unknown", "no answer", { keepsNode: true });
}

function tooOld(name: string): Error {
  return refusal(name, "badRequest", `there is no call ${name}`);
}

test("a free lock takes one request, and so does its release", async (t) => {
  const { cell, other, sent } = await setUp(t);
  for (const options of [{}, { timeoutMs: 60_000 }, { mode: "shared" }] as const) {
    const lock = await cell.lock("/x", options);
    assert.deepEqual(sent.splice(0), ["openAndAcquire"]);
    assert.ok(lock.isHeld && (await other.check(lock.sequencer)));
    await lock.release();
    assert.deepEqual(sent.splice(0), ["close"]);
    assert.deepEqual([lock.isHeld, lock.signal.aborted, await other.check(lock.sequencer)], [false, true, false]);
  }
});

test("simultaneous locks share one write of the client, and one of the master", async (t) => {
  const { cell, server } = await setUp(t);
  const sockets = t.mock.method(server as unknown as { openCallsOf(socket: Socket): unknown }, "openCallsOf");
  await cell.list("/");
  const streams = [
    Reflect.get(masterOf(cell).connections.route!.connection, "stream") as Socket,
    sockets.mock.calls.at(-1)!.arguments[0],
  ];
  // A stream passes each write to the operating system through one of these two methods.
  const writes = streams.map((stream) => [
    t.mock.method(stream, "_write"),
    t.mock.method(stream as Required<Socket>, "_writev"),
  ]);
  const counts = () => writes.map(([one, many]) => one!.mock.callCount() + many!.mock.callCount());
  // Each call begins in a callback of its own, as the requests of a web server do.
  const inCallback = (at: number) => new Promise(setImmediate).then(() => cell.lock(`/${at}`));
  const locks = await Promise.all(Array.from({ length: 16 }, (_, at) => inCallback(at)));
  assert.deepEqual(counts(), [1, 1]);
  await Promise.all(locks.map((lock) => lock.release()));
  assert.deepEqual(counts(), [2, 2]);
});

test("the first request for a busy lock takes its place in the queue, and a second one waits", async (t) => {
  const { cell, other, sent, handles } = await setUp(t);
  const held = await other.lock("/x");
  const next = cell.lock("/x", { timeoutMs: 60_000 });
  await until("the client waits", () => sent.length === 2);
  assert.equal((await other.lockStatus("/x")).waiting, 1);
  await held.release();
  assert.ok(await other.check((await next).sequencer));
  assert.deepEqual([sent, handles.size], [["openAndAcquire", "acquire"], 1]);
});

test("a lock that the handle's rights do not allow is refused, and its handle is closed", async (t) => {
  const { cell, handles } = await setUp(t);
  await assert.rejects(cell.lock("/x", { rights: ["read"] }), { reason: "permission" });
  await until("the handle is closed", () => handles.size === 0);
});

for (const successor of ["current", "earlier"]) {
  test(`a new file is locked once if the answer is lost, and the next master is of the ${successor} release`, async (t) => {
    const { cell, other, sent, intercept, handles } = await setUp(t);
    intercept(async (name, send) => {
      if (sent.length > 1 && successor === "earlier" && name === "openAndAcquire") throw tooOld(name);
      const answer = await send();
      if (sent.length === 1) throw noAnswer();
      return answer;
    });
    const lock = await cell.lock("/x", { create: "must" });
    assert.deepEqual([await other.check(lock.sequencer), handles.size], [true, 1]);
    if (successor === "current") assert.deepEqual(sent, ["openAndAcquire", "openAndAcquire"]);
  });
}

test("a client asks a master of an earlier release only once, and asks its successor again", async (t) => {
  const { cell, sent, intercept, failOver } = await setUp(t);
  intercept((name, send) => (name === "openAndAcquire" ? Promise.reject(tooOld(name)) : send()));
  for (const path of ["/a", "/b"]) await cell.lock(path);
  assert.deepEqual(sent.splice(0), ["openAndAcquire", "open", "acquire", "open", "acquire"]);
  intercept((_name, send) => send());
  failOver(1);
  await until("the client checks its locks", () => sent.length === 2);
  await cell.lock("/c");
  assert.deepEqual(sent, ["check", "check", "openAndAcquire"]);
});

test("a lock is free again when a call rejects that was cancelled while its grant was on the way", async (t) => {
  const { cell, intercept, handles } = await setUp(t);
  const stop = new AbortController();
  intercept((_name, send) => send().finally(() => stop.abort()));
  // The call waits for the release only for a moment, which must not run out on a slow machine.
  t.mock.timers.enable({ apis: ["setTimeout"] });
  await assert.rejects(cell.lock("/x", { signal: stop.signal }), { code: "cancelled", outcome: "never" });
  t.mock.timers.reset();
  assert.equal(handles.size, 0);
});

test("a request that arrives after its call was cancelled takes no lock", async (t) => {
  const { cell, sent, intercept, handles } = await setUp(t);
  const stop = new AbortController();
  const late: (() => Promise<unknown>)[] = [];
  intercept(async (name, send) => {
    if (name !== "openAndAcquire") return send();
    late.push(send);
    stop.abort();
    throw noAnswer();
  });
  await assert.rejects(cell.lock("/x", { signal: stop.signal }), { code: "cancelled" });
  await until("the request is withdrawn", () => sent.includes("close"));
  await assert.rejects(late[0]!, { reason: "staleRequest" });
  assert.equal(handles.size, 0);
});

test("a lock whose grant was lost is released if the retry is refused", async (t) => {
  const { cell, sent, intercept, handles } = await setUp(t);
  intercept(async (name, send) => {
    if (name === "close") return send();
    if (sent.length > 1) throw refusal(name, "quota", "the cell is full");
    await send();
    throw noAnswer();
  });
  await assert.rejects(cell.lock("/x"), { reason: "quota" });
  await until("the handle is closed", () => handles.size === 0);
});

for (const news of ["its event", "a failover"]) {
  test(`a grant is not trusted if the lock is broken, and ${news} overtakes the answer`, async (t) => {
    const { cell, other, server, sent, intercept, failOver } = await setUp(t);
    const heard = t.mock.method(cell as unknown as { notifyHandle(): void }, "notifyHandle");
    const { session } = Reflect.get(cell, "live") as { readonly session: { readonly epoch: number } };
    intercept(async (_name, send) => {
      const answer = await send();
      if (sent.length > 1) return answer;
      if (news === "a failover") {
        // The event is lost with the old master, because the client's next KeepAlive never returns.
        t.mock.method(masterOf(cell), "call", () => new Promise(() => {}), { times: 1 });
        failOver(2);
        await until("the client follows", () => session.epoch === 2);
      }
      await server.breakLock("/x");
      if (news === "its event") await until("the event arrives", () => heard.mock.callCount() > 0);
      return answer;
    });
    const lock = await cell.lock("/x");
    assert.deepEqual([lock.isHeld, await other.check(lock.sequencer)], [true, true]);
  });
}
