import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { NodeFailure } from "@quorate/calls";

import { closeFirst, type ServiceOptions, SETTINGS, startCell } from "../cell.fixture.ts";
import { Chubby, type ChubbyOptions } from "./chubby.ts";
import { ChubbyError } from "./errors.ts";
import type { LiveSession } from "./live-session.ts";
import { cutOff, masterOf } from "./master-client.fixture.ts";

/** Starts a cell, and returns a way to make clients. */
async function setUp(t: TestContext, options: ServiceOptions = {}) {
  const endpoint = await startCell(t, options);
  return {
    endpoint,
    client: (more: Partial<ChubbyOptions> = {}): Chubby => {
      const client = new Chubby({ endpoints: [endpoint], settings: SETTINGS, ...more });
      closeFirst(t, client);
      return client;
    },
  };
}

function textOf(file: { readonly contents: Uint8Array } | undefined): string | undefined {
  return file && Buffer.from(file.contents).toString("utf8");
}

function fails(code: string): (error: unknown) => boolean {
  return (error) => error instanceof ChubbyError && error.reason === code;
}

test("a read after another client's write is never outdated, and repeated reads need no request", async (t) => {
  const { client } = await setUp(t);
  const [writer, reader] = [client(), client()];
  assert.equal(await reader.read("/a/b"), undefined);
  const file = await writer.open("/a/b", { create: "must", contents: "1" });
  assert.equal(textOf(await reader.read("/a/b")), "1");
  for (let i = 2; i < 50; i++) {
    const generation = await file.write(String(i));
    assert.equal(textOf(await reader.read("/a/b")), String(i));
    await reader.read("/a/b");
    const call = t.mock.method(reader, "call");
    const second = await reader.read("/a/b");
    assert.deepEqual([textOf(second), call.mock.callCount()], [String(i), 0]);
    call.mock.restore();
    assert.equal(second?.stat.contentGeneration, generation);
  }
  await file.delete();
  assert.equal(await reader.read("/a/b"), undefined);
  await assert.rejects(file.write("late"), fails("invalidHandle"));
});

test("files of each size up to 256 KiB are read as they were written", async (t) => {
  const { client } = await setUp(t);
  const [writer, reader] = [client(), client()];
  const file = await writer.open("/x", { create: "must" });
  for (const size of [0, 1, 1000, 262_144]) {
    const contents = "x".repeat(size);
    await file.write(contents);
    assert.equal(textOf(await reader.read("/x")), contents);
  }
});

test("a write waits no longer for a client that is lost than its lease lasts", async (t) => {
  const { client, endpoint } = await setUp(t);
  const post = async (call: string, body: object): Promise<Record<string, unknown>> => {
    const headers = { "Content-Type": "application/json" };
    const request = { method: "POST", headers, body: JSON.stringify(body) };
    const response = await fetch(`http://${endpoint}/chubby/v1/${call}`, request);
    return (await response.json()) as Record<string, unknown>;
  };
  const file = await client().open("/x", { create: "may" });
  const { session } = await post("begin", {});
  assert.equal((await post("get", { path: "/x", session }))["isCacheable"], true);
  const begun = performance.now();
  await file.write("new");
  const passed = performance.now() - begun;
  assert.ok(passed > SETTINGS.leaseMs / 2, `after ${passed} ms`);
  assert.equal((await post("keepAlive", { session, epoch: 1, seen: 0 }))["code"], "expired");
});

test("locks pass to those that wait, in their order, and sequencers tell the holders apart", async (t) => {
  const { client } = await setUp(t);
  const [first, second, third] = [client(), client(), client()];
  const held = await first.lock("/locks/x");
  assert.ok(held.isHeld && (await third.check(held.sequencer)));
  const order: string[] = [];
  const waiting = second.lock("/locks/x").then((lock) => {
    order.push("second");
    return lock;
  });
  while ((await third.lockStatus("/locks/x")).waiting === 0) await pause(5);
  const last = third.lock("/locks/x").then(() => order.push("third"));
  while ((await first.lockStatus("/locks/x")).waiting === 1) await pause(5);
  await first.close();
  assert.equal(held.isHeld, false);
  const next = await waiting;
  assert.equal(await third.check(held.sequencer), false);
  assert.ok(await third.check(next.sequencer));
  await second.close();
  await last;
  assert.deepEqual(order, ["second", "third"]);
});

test("waiting for a lock can be given up", async (t) => {
  const { client } = await setUp(t);
  const [first, second] = [client(), client()];
  await first.lock("/x");
  const stop = new AbortController();
  const waiting = second.lock("/x", { signal: stop.signal });
  while ((await first.lockStatus("/x")).waiting === 0) await pause(5);
  stop.abort(new Error("enough"));
  await assert.rejects(waiting, { code: "cancelled", cause: new Error("enough") });
  assert.equal((await first.lockStatus("/x")).waiting, 0);
  assert.equal(await (await second.open("/x")).tryAcquire(), undefined);
});

test("a write does not make a client that waits for the lock its holder", async (t) => {
  // The master holds a waiting call for only 50 ms before it answers, so clients must repeat such calls often.
  const { client } = await setUp(t, { settings: { ...SETTINGS, holdMs: 50 } });
  const [holder, other] = [client(), client()];
  const held = await holder.lock("/x");
  const file = await other.open("/x");
  const master = masterOf(other);
  const ask = master.send.bind(master);
  const calls: string[] = [];
  master.send = (name, ...rest) => {
    if (name === "acquire") calls.push(name);
    return ask(name, ...rest);
  };
  const next = file.acquire();
  const settled: unknown[] = [];
  void next.then((lock) => settled.push(lock));
  while ((await holder.lockStatus("/x")).waiting === 0) await pause(5);
  const written = file.write("text");
  while (calls.length < 3 && settled.length === 0) await pause(5);
  assert.deepEqual([settled, held.isHeld], [[], true]);
  await held.release();
  assert.ok(await holder.check((await next).sequencer));
  assert.ok((await written) > 0);
});

test("calls for the same lock in one client wait side by side, and are given up one by one", async (t) => {
  const { client } = await setUp(t);
  const [holder, other] = [client(), client()];
  const held = await holder.lock("/x");
  const stop = new AbortController();
  const [first, second] = [other.lock("/x"), other.lock("/x")];
  const third = other.lock("/x", { signal: stop.signal });
  while ((await holder.lockStatus("/x")).waiting < 3) await pause(5);
  stop.abort(new Error("enough"));
  await assert.rejects(third, { code: "cancelled", cause: new Error("enough") });
  assert.equal((await holder.lockStatus("/x")).waiting, 2);
  await held.release();
  await Promise.all([first, second].map(async (lock) => (await lock).release()));
});

test("a release also ends the lock that an earlier acquire still waits for", async (t) => {
  const { client } = await setUp(t);
  const file = await client().open("/x", { create: "may" });
  const lock = file.acquire();
  await file.release();
  assert.equal((await lock).isHeld, false);
});

test("a lock that is granted while the session is in jeopardy is returned when it is safe", async (t) => {
  const cell = (await setUp(t)).client();
  const file = await cell.open("/x", { create: "may" });
  const calls = t.mock.method(cell, "call");
  t.mock.getter(Reflect.get(cell, "live") as LiveSession, "isValid", () => calls.mock.callCount() > 1);
  assert.ok((await file.acquire()).isHeld);
});

test("acquiring a lock again ends the lost lock before it, even if the event about the loss has not arrived", async (t) => {
  const cell = (await setUp(t)).client();
  const file = await cell.open("/x", { create: "may" });
  const lost = await file.acquire();
  // Release the lock with a raw call, so that the `OpenFile` does not know and gets no event.
  const { name: session } = Reflect.get(cell, "live") as LiveSession;
  await cell.call("release", { session, handle: 1, sequence: 2 });
  Reflect.set(file, "sequence", 2);
  const next = await file.acquire();
  assert.deepEqual([lost.isHeld, lost.signal.aborted, next.isHeld], [false, true, true]);
});

test("the file of a lock is closed when the lock is released, or when the last call stops waiting", async (t) => {
  const { client } = await setUp(t);
  const [holder, other] = [client(), client()];
  // An ephemeral file exists only as long as some client has it open.
  const options = { isEphemeral: true };
  const held = await holder.lock("/x", options);
  const stop = new AbortController();
  const waiting = [other.lock("/x", { signal: stop.signal }), other.lock("/x")];
  while ((await holder.lockStatus("/x")).waiting === 0) await pause(5);
  stop.abort(new Error("enough"));
  await assert.rejects(waiting[0]!, { code: "cancelled", cause: new Error("enough") });
  await held.release();
  await (await waiting[1]!).release();
  assert.equal(await holder.read("/x"), undefined);
  const last = await holder.lock("/x", options);
  const abandoned = other.lock("/x", { signal: AbortSignal.timeout(100) });
  await assert.rejects(abandoned, { code: "cancelled" });
  await last.release();
  while ((await holder.read("/x")) !== undefined) await pause(5);
  assert.ok((await holder.lock("/x")).isHeld);
});

test("a client that is closed waits no longer for a lock", async (t) => {
  const { client } = await setUp(t);
  const [holder, other] = [client(), client()];
  await holder.lock("/x");
  const waiting = assert.rejects(other.lock("/x"), fails("closed"));
  while ((await holder.lockStatus("/x")).waiting === 0) await pause(5);
  await other.close();
  await waiting;
  assert.equal((await holder.lockStatus("/x")).waiting, 0);
});

test("a client that is closed during an election frees its lock at the next master", async (t) => {
  const { client } = await setUp(t);
  const [holder, other] = [client(), client()];
  await holder.lock("/x");
  const master = masterOf(holder);
  const ask = master.send.bind(master);
  const begun = performance.now();
  let now = 0;
  const clock = t.mock.method(performance, "now", () => begun + now);
  let hasEnded = false;
  t.mock.method(master, "send", (name: string, ...rest: readonly unknown[]) => {
    // Refuse to end the session for 2 s, which is the longest default election timeout.
    if (name === "end" && (now += 500) <= 2000) throw new NodeFailure("rejected", "no master");
    hasEnded ||= name === "end";
    return ask(name, ...rest);
  });
  await holder.close();
  clock.mock.restore();
  assert.ok(hasEnded);
  assert.ok((await other.lock("/x")).isHeld);
});

test("a write that arrives after close has ended the session fails as closed", async (t) => {
  const closing = (await setUp(t)).client();
  const file = await closing.open("/x", { create: "must" });
  const master = masterOf(closing);
  const ask = master.send.bind(master);
  // The connection stays open until the write has its answer.
  t.mock.method(master, "close", () => {}, { times: 1 });
  t.mock.method(master, "send", async (name: string, ...rest: readonly unknown[]) => {
    if (name === "set") await closing.close({ timeoutMs: 0 });
    return ask(name, ...rest);
  });
  t.after(() => master.close());
  await assert.rejects(file.write("late"), fails("closed"));
});

test("a lock can be acquired after its file could not be opened", async (t) => {
  const { client } = await setUp(t);
  const [first, second] = [client(), client()];
  await assert.rejects(first.lock("/d/x", { create: "never" }), fails("notFound"));
  await second.open("/d/x", { create: "must" });
  assert.ok((await first.lock("/d/x")).isHeld);
});

test("an exception in a program's event handler is logged, and does not end its session", async (t) => {
  const { client } = await setUp(t);
  const errors: string[] = [];
  const error = (facts: string | { readonly err?: Error }): void =>
    void errors.push(typeof facts === "string" ? facts : facts.err!.message);
  const onEvent = (event: string): void => {
    throw new Error(event);
  };
  const events: string[] = [];
  const watcher = client({ logger: { ...console, error }, onEvent: (event) => events.push(event) });
  await watcher.open("/x", { create: "may", interests: ["contents"], onEvent });
  const other = await client().open("/x");
  await other.write("1");
  while (errors.length === 0 && events.length === 0) await pause(5);
  await other.write("2");
  while (errors.length === 1 && events.length === 0) await pause(5);
  assert.deepEqual([errors, events], [["contents", "contents"], []]);
});

test("a client that was lost expires, its ephemeral files vanish, and its lock is delayed", async (t) => {
  const { client, endpoint } = await setUp(t);
  const events: string[] = [];
  // This client is cut off once it holds the lock, so its KeepAlives go nowhere.
  const lost = client({ onEvent: (event) => events.push(event) });
  await lost.open("/here", { create: "may", isEphemeral: true });
  const lock = await lost.lock("/x", { lockDelayMs: 400 });
  const other = client();
  assert.ok(await other.read("/here"));
  cutOff(lost);
  await new Promise((resolve) => lock.signal.addEventListener("abort", resolve));
  assert.equal(lock.isHeld, false);
  assert.deepEqual(events, ["jeopardy"]);
  const next = await other.lock("/x");
  assert.equal(await other.check(lock.sequencer), false);
  assert.ok(next.isHeld);
  assert.equal(await other.read("/here"), undefined);
  masterOf(lost).connections.failover.endpoints = [endpoint];
  while (!events.includes("expired")) await pause(10);
  // The next call begins another session.
  assert.ok(await lost.read("/x"));
});

test("after a fail-over, a client learns that it has lost a lock, even if the event was lost", async (t) => {
  const { client } = await setUp(t);
  const [holder, other] = [client(), client()];
  const [broken, kept] = [await holder.lock("/x"), await holder.lock("/y")];
  // Release the lock of the holder's first handle without the holder's knowledge.
  const { name: session } = Reflect.get(holder, "live") as { readonly name: string };
  await holder.call("release", { session, handle: 1, sequence: 100 });
  assert.ok((await other.lock("/x")).isHeld && broken.isHeld);
  const master = masterOf(holder);
  const ask = master.send.bind(master);
  let hasFailed = false;
  t.mock.method(master, "send", (name: string, ...rest: readonly unknown[]) => {
    if (name !== "keepAlive" || hasFailed) return ask(name, ...rest);
    hasFailed = true;
    return { type: "failover", epoch: 1 };
  });
  await new Promise((resolve) => broken.signal.addEventListener("abort", resolve));
  assert.ok(kept.isHeld);
});

test("delayed copies of an open and a write do not overwrite the value of the lock's next holder", async (t) => {
  const { client } = await setUp(t);
  const [first, next] = [client(), client()];
  const lock = await first.lock("/lock");
  const master = masterOf(first);
  const ask = master.send.bind(master);
  const delayed = new Map<string, () => Promise<unknown>>();
  t.mock.method(master, "send", (name: string, ...rest: readonly unknown[]) => {
    if (!["open", "set"].includes(name) || delayed.has(name)) return ask(name, ...rest);
    delayed.set(name, () => ask(name, ...rest));
    throw new NodeFailure("unknown", "no answer", { keepsNode: true });
  });
  const file = await first.open("/x", { create: "may" });
  await file.setSequencer(lock.sequencer);
  await file.write("first");
  await file.close();
  await lock.release();
  await next.lock("/lock");
  await (await next.open("/x")).write("next");
  await assert.rejects(delayed.get("open")!, fails("staleRequest"));
  await assert.rejects(delayed.get("set")!, fails("invalidHandle"));
  assert.equal(textOf(await next.read("/x")), "next");
});

test("an open succeeds even if the retry of another open overtakes it", async (t) => {
  const cell = (await setUp(t)).client();
  await cell.connect();
  const master = masterOf(cell);
  const ask = master.send.bind(master);
  let opens = 0;
  t.mock.method(master, "send", async (name: string, ...rest: readonly unknown[]) => {
    const number = name === "open" ? ++opens : 0;
    if (number === 1) await cell.open("/other", { create: "must" });
    if (number === 2) throw new NodeFailure("unknown", "no answer", { keepsNode: true });
    return ask(name, ...rest);
  });
  assert.ok((await cell.open("/x", { create: "must" })).isCreated);
  assert.equal(opens, 4);
});

test("the release of a lock waits no longer for a master than the session lasts", async (t) => {
  const { client } = await setUp(t);
  // The impatient client would give up during the cell's first election, so an ordinary client waits for that.
  await client().read("/x");
  const lost = client({ timeoutMs: 100, settings: { ...SETTINGS, graceMs: 100 } });
  const lock = await lost.lock("/x");
  cutOff(lost);
  await assert.rejects(lock.release(), { reason: "unreachable", outcome: "unknown" });
  await lock.release({ timeoutMs: Infinity });
  assert.equal(lock.isHeld, false);
});

test("events tell of changes and of other clients that want a lock", async (t) => {
  const { client } = await setUp(t);
  const events: string[] = [];
  const watcher = client();
  const onEvent = (event: string, path: string): void => void events.push(`${event} ${path}`);
  const interests = ["contents", "children", "conflicts"] as const;
  await watcher.open("/d", { create: "may", isDirectory: true, interests, onEvent });
  const file = await watcher.open("/d/x", { create: "may", interests, onEvent });
  await file.acquire();
  const other = await client().open("/d/x");
  await other.write("text");
  assert.equal(await other.tryAcquire(), undefined);
  while (!events.includes("lockConflict /d/x")) await pause(5);
  assert.deepEqual(events, ["childAdded /d/x", "contents /d/x", "childChanged /d/x", "lockConflict /d/x"]);
});

test("ACLs apply to clients with tokens", async (t) => {
  const { client } = await setUp(t, { tokens: "ann the-token-of-ann\nbob the-token-of-bob\n" });
  const ann = client({ token: "the-token-of-ann" });
  const acl = { read: "ann", write: "ann", change: "ann" };
  await ann.open("/acl/ann", { create: "must", contents: "ann", acl });
  await ann.open("/secret", { create: "must", contents: "x", acl });
  assert.equal(textOf(await ann.read("/secret")), "x");
  // A partial ACL must be refused, because it would grant the missing rights to everyone.
  const file = await ann.open("/secret", { rights: ["change"] });
  await assert.rejects(file.setAcl({ write: "bob" } as never), TypeError);
  const partial = { session: "any", handle: 1, sequence: 1, acl: { write: "bob" } };
  await assert.rejects(ann.call("setAcl", partial), { reason: "badRequest", message: /acl/ });
  for (const token of ["the-token-of-bob", "wrong"]) {
    const other = client({ token });
    await assert.rejects(other.read("/secret"), fails("permission"));
    await assert.rejects(other.open("/secret"), fails("permission"));
  }
});

test("a lock call that times out rejects as busy, and another call for the same lock keeps waiting", async (t) => {
  const { client } = await setUp(t);
  const [holder, other] = [client(), client()];
  const held = await holder.lock("/x");
  const timers = t.mock.method(globalThis, "setTimeout");
  const timed = other.lock("/x", { timeoutMs: 123_456 });
  const timer = timers.mock.calls.find((each) => each.arguments[1] === 123_456)!;
  timers.mock.restore();
  while ((await holder.lockStatus("/x")).waiting === 0) await pause(5);
  const patient = other.lock("/x");
  timer.arguments[0]();
  await assert.rejects(timed, { code: "busy", reason: "busy", outcome: "never" });
  await held.release();
  assert.ok((await patient).isHeld);
});

test("a call that gives up does not fail another that waits for the same session and file", async (t) => {
  const cell = (await setUp(t)).client();
  const stop = new AbortController();
  const [first, second] = [cell.lock("/x", { signal: stop.signal }), cell.lock("/x")];
  stop.abort();
  await assert.rejects(first, { code: "cancelled" });
  assert.ok((await second).isHeld);
});

test("a file and a lock that arrive after their call was cancelled are given back", async (t) => {
  const { client } = await setUp(t);
  const [cell, other] = [client(), client()];
  const file = await cell.open("/x", { create: "must" });
  const master = masterOf(cell);
  const ask = master.send.bind(master);
  let stop = new AbortController();
  t.mock.method(master, "send", async (name: string, ...rest: readonly unknown[]) => {
    const answer = await ask(name, ...rest);
    if (name === "open" || name === "acquire") stop.abort();
    return answer;
  });
  const opened = cell.open("/here", { create: "must", isEphemeral: true, signal: stop.signal });
  await assert.rejects(opened, { code: "cancelled", outcome: "unknown" });
  while ((await other.read("/here")) !== undefined) await pause(5);
  stop = new AbortController();
  await assert.rejects(file.tryAcquire({ signal: stop.signal }), { code: "cancelled", outcome: "never" });
  await using lock = await other.lock("/x");
  assert.ok(lock.isHeld);
});

test("close waits for the writes in progress, and later calls reject as closed", async (t) => {
  const { client } = await setUp(t);
  const [cell, other] = [client(), client()];
  const [a, b] = [await cell.open("/a", { create: "must" }), await cell.open("/b", { create: "must" })];
  await Promise.all([a.write("1"), a.close(), a.close()]);
  for (const call of [() => a.read(), () => a.write("2"), () => a.acquire()])
    await assert.rejects(call, fails("closed"));
  await Promise.all([b.write("1"), cell.close()]);
  await assert.rejects(cell.read("/a"), fails("closed"));
  assert.equal((await other.read("/b"))?.contents.length, 1);
});

test("wrong options are rejected", async (t) => {
  const cell = (await setUp(t)).client();
  const file = await cell.open("/x", { create: "must" });
  await assert.rejects(cell.lock("/x", { lockDelay: 5 } as never), /did you mean lockDelayMs/);
  await assert.rejects(file.write("1", 7 as never), TypeError);
  await assert.rejects(file.tryAcquire("shared" as never), TypeError);
  assert.throws(() => new Chubby({ endpoints: ["a:1"], timeout: 5 } as never), /did you mean timeoutMs/);
});

test("close does not wait beyond its timeout for the master to end the session", async (t) => {
  const cell = (await setUp(t)).client();
  await cell.connect();
  let answer = (): void => {};
  t.mock.method(masterOf(cell), "call", () => new Promise<void>((resolve) => (answer = resolve)), { times: 1 });
  await cell.close({ timeoutMs: 1 });
  answer();
});

test("closing a released lock does not release a later lock on the same file", async (t) => {
  const file = await (await setUp(t)).client().open("/a", { create: "may" });
  const first = await file.acquire();
  await first.release();
  const second = await file.acquire();
  await first.close();
  assert.ok(second.isHeld);
});
