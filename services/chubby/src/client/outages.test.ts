import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { NodeFailure } from "@quorate/calls";
import { consoleLog } from "@quorate/net/log";
import { until } from "@quorate/testkit/wait";

import { closeFirst, SETTINGS, startCell } from "../cell.fixture.ts";
import type { ChubbyServer } from "../gateway/server.ts";
import { Chubby, type ChubbyOptions } from "./chubby.ts";
import type { SuspendAwareClock } from "./clock.ts";
import { cutOff, masterOf } from "./master-client.fixture.ts";

/**
 * The cell's leases outlast a test, so that only the client's clock decides when a session is in jeopardy or expires.
 */
const settings = { ...SETTINGS, leaseMs: 600_000, holdMs: 100, graceMs: 600_000 };

/** Starts a cell with a client to disturb, and another one. */
async function setUp(t: TestContext, options: Partial<ChubbyOptions> = {}) {
  let server: ChubbyServer | undefined;
  const endpoints = [await startCell(t, { settings }, (started) => (server = started))];
  const events: string[] = [];
  const warnings: unknown[] = [];
  const logger = { ...consoleLog, warn: (text: unknown) => void warnings.push(text) };
  const cell = new Chubby({ endpoints, settings, logger, onEvent: (event) => events.push(event), ...options });
  const other = new Chubby({ endpoints, settings });
  for (const client of [cell, other]) closeFirst(t, client);
  await other.connect();
  const clock = Reflect.get(cell, "clock") as SuspendAwareClock;
  const now = clock.now.bind(clock);
  let skippedMs = 0;
  clock.now = () => now() + skippedMs;
  /** Moves the client's clock, and waits for the session event that this causes. */
  const skip = async (ms: number, event: string): Promise<void> => {
    skippedMs += ms;
    await until(event, () => events.includes(event));
  };
  return { cell, other, events, warnings, skip, breakLock: (path: string) => server!.breakLock(path) };
}

function sessionOf(cell: Chubby): string {
  return (Reflect.get(cell, "live") as { readonly name: string }).name;
}

/**
 * Answers the client's next KeepAlive with `failover`. No event of a handle arrives from then on.
 * @param onSend - Is called before each request, and may throw to make it fail.
 */
function failOver(t: TestContext, cell: Chubby, onSend: (name: string) => void = () => {}): void {
  const master = masterOf(cell);
  const ask = master.send.bind(master);
  let hasFailed = false;
  t.mock.method(master, "send", async (name: string, ...rest: readonly unknown[]) => {
    onSend(name);
    const answer = await ask(name, ...rest);
    if (name !== "keepAlive") return answer;
    if (hasFailed) return { ...(answer as object), notices: [] };
    hasFailed = true;
    return { type: "failover", epoch: 1 };
  });
}

test("a lock that survives a jeopardy is held again, and one that was released meanwhile is not", async (t) => {
  const { cell, other, events, skip } = await setUp(t);
  const [kept, released] = [await cell.lock("/kept"), await cell.lock("/released")];
  const { signal } = kept;
  const reconnect = cutOff(cell);
  await skip(settings.leaseMs, "jeopardy");
  assert.deepEqual([kept.isHeld, kept.signal.aborted], [false, true]);
  const release = released.release();
  reconnect();
  await until("safe", () => events.includes("safe"));
  assert.deepEqual([kept.isHeld, kept.signal.aborted, signal.aborted, released.isHeld], [true, false, true, false]);
  await release;
  assert.deepEqual([await other.check(kept.sequencer), await other.check(released.sequencer)], [true, false]);
  await kept.release();
  assert.deepEqual([kept.isHeld, kept.signal.aborted, await other.check(kept.sequencer)], [false, true, false]);
});

for (const lockDelayMs of [0, 1]) {
  test(`a leader that asks again during a jeopardy does not wait behind itself, with lockDelayMs ${lockDelayMs}`, async (t) => {
    const { cell, other, skip } = await setUp(t);
    const first = await cell.lock("/x", { lockDelayMs });
    const reconnect = cutOff(cell);
    await skip(settings.leaseMs, "jeopardy");
    const again = cell.lock("/x");
    reconnect();
    const second = await again;
    assert.deepEqual([first.isHeld, second.isHeld, await other.check(first.sequencer)], [false, true, false]);
  });
}

test("a leader that asks again during a jeopardy keeps its earlier lock for that lock's delay", async (t) => {
  const { cell, other, events, skip } = await setUp(t);
  const lockDelayMs = 54_321;
  const first = await cell.lock("/x", { lockDelayMs });
  const reconnect = cutOff(cell);
  await skip(settings.leaseMs, "jeopardy");
  const timers = t.mock.method(globalThis, "setTimeout");
  const again = cell.lock("/x");
  const delay = timers.mock.calls.find((call) => call.arguments[1] === lockDelayMs);
  timers.mock.restore();
  reconnect();
  await until("safe", () => events.includes("safe"));
  await until("the call waits", async () => (await other.lockStatus("/x")).waiting === 1 || delay === undefined);
  assert.ok(delay !== undefined && (await other.check(first.sequencer)), "the earlier lock was released at once");
  clearTimeout(delay.result);
  delay.arguments[0]();
  assert.deepEqual([(await again).isHeld, await other.check(first.sequencer)], [true, false]);
});

test("concurrent calls of one client hold a lock one after the other", async (t) => {
  const { cell } = await setUp(t);
  let last = 0;
  const nextInvoice = async (): Promise<number> => {
    await using lock = await cell.lock("/invoices");
    const number = last + 1;
    assert.ok(await cell.check(lock.sequencer));
    return (last = number);
  };
  const numbers = await Promise.all(Array.from({ length: 5 }, nextInvoice));
  assert.deepEqual(new Set(numbers), new Set([1, 2, 3, 4, 5]));
});

test("a handle refuses a second caller while the first awaits or holds its lock", async (t) => {
  const file = await (await setUp(t)).cell.open("/x", { create: "must" });
  const refusal = { reason: "badRequest", message: /cell\.lock/ };
  const first = file.acquire();
  await assert.rejects(file.acquire(), refusal);
  const lock = await first;
  await assert.rejects(file.tryAcquire(), refusal);
  assert.ok(lock.isHeld);
  await lock.release();
  assert.ok((await file.acquire()).isHeld);
});

test("a lock that was broken during a jeopardy is not held when the session is safe", async (t) => {
  const held: boolean[] = [];
  const { cell, events, skip } = await setUp(t, { onEvent: (event) => (events.push(event), held.push(lock.isHeld)) });
  const lock = await cell.lock("/x");
  const reconnect = cutOff(cell);
  await skip(settings.leaseMs, "jeopardy");
  const notices = [{ type: "event", handle: 1, event: "lockLost", path: "/x" }];
  const renewed = { type: "renewed", leaseMs: settings.leaseMs, notices, seen: 1 };
  t.mock.method(masterOf(cell), "send", async () => renewed, { times: 1 });
  reconnect();
  await until("safe", () => events.includes("safe"));
  assert.deepEqual(held, [false, false]);
});

test("a renewal that arrives after the session has expired does not revive it", async (t) => {
  const { cell, events, skip } = await setUp(t);
  const file = await cell.open("/x", { create: "may" });
  let answer: ((renewed: object) => void) | undefined;
  t.mock.method(masterOf(cell), "send", () => new Promise((resolve) => (answer = resolve)), { times: 1 });
  await until("a KeepAlive is on its way", () => answer !== undefined);
  await skip(settings.leaseMs + settings.graceMs, "expired");
  answer!({ type: "renewed", leaseMs: 10 * settings.leaseMs, notices: [], seen: 0 });
  await new Promise(setImmediate);
  assert.deepEqual([file.hasExpired, events], [true, ["expired"]]);
});

test("a waiting lock outlasts an outage and its session, while other calls give up", async (t) => {
  const { cell, other, skip } = await setUp(t, { timeoutMs: 50 });
  const held = await other.lock("/x");
  const waiting = cell.lock("/x");
  await until("the client waits", async () => (await other.lockStatus("/x")).waiting === 1);
  const session = sessionOf(cell);
  const reconnect = cutOff(cell);
  await assert.rejects(cell.list("/"), { reason: "unreachable" });
  await skip(settings.leaseMs + settings.graceMs, "expired");
  await other.call("end", { session });
  for (let i = 0; i < 5; i++) await assert.rejects(cell.read("/x"), { reason: "unreachable" });
  await assert.rejects(cell.lock("/y", { timeoutMs: 100 }), { reason: "unreachable" });
  reconnect();
  await held.release();
  assert.ok(await other.check((await waiting).sequencer));
});

test("a handle that waits for its lock gets it after an outage that the session survives", async (t) => {
  const { cell, other } = await setUp(t, { timeoutMs: 50 });
  const held = await other.lock("/x");
  const waiting = (await cell.open("/x", { timeoutMs: Infinity })).acquire();
  await until("the client waits", async () => (await other.lockStatus("/x")).waiting === 1);
  const reconnect = cutOff(cell);
  for (let i = 0; i < 5; i++) await assert.rejects(cell.list("/"), { reason: "unreachable" });
  await held.release();
  reconnect();
  assert.ok((await waiting).isHeld);
});

test("each open handle is told once that it is invalid, and its listener can open the file again", async (t) => {
  const { cell, other, skip } = await setUp(t);
  const heard: string[] = [];
  let reopened: Promise<unknown> | undefined;
  const onEvent = (event: string, path: string): void => {
    heard.push(`${event} ${path}`);
    if (event === "handleInvalid" && path === "/a") reopened = watch(path);
  };
  const watch = (path: string) => cell.open(path, { create: "may", interests: ["contents"], onEvent });
  await watch("/a");
  await watch("/b");
  await (await watch("/deleted")).delete();
  await until("the deletion is reported", () => heard.length === 1);
  const closed = await watch("/closed");
  const reconnect = cutOff(cell);
  await closed.close({ timeoutMs: 0 });
  await skip(settings.leaseMs + settings.graceMs, "expired");
  reconnect();
  await reopened;
  await (await other.open("/a")).write("new");
  await until("the change is reported", () => heard.includes("contents /a"));
  assert.deepEqual(heard, ["handleInvalid /deleted", "handleInvalid /a", "handleInvalid /b", "contents /a"]);
});

test("an open fails if its session expires before the answer arrives", async (t) => {
  const { cell, skip } = await setUp(t);
  await cell.connect();
  const master = masterOf(cell);
  const ask = master.send.bind(master);
  t.mock.method(master, "send", async (name: string, ...rest: readonly unknown[]) => {
    if (name === "keepAlive") return new Promise(() => {});
    const answer = await ask(name, ...rest);
    if (name === "open") await skip(2 * (settings.leaseMs + settings.graceMs), "expired");
    return answer;
  });
  await assert.rejects(cell.open("/x", { create: "may" }), { reason: "expired", outcome: "unknown" });
});

test("a second call for a lock waits for the first, even if the session began only after several tries", async (t) => {
  const { cell } = await setUp(t, { timeoutMs: 50 });
  const reconnect = cutOff(cell);
  const read = cell.read("/x", { timeoutMs: 20 });
  const first = cell.lock("/x");
  await assert.rejects(read, { reason: "unreachable" });
  for (let i = 0; i < 3; i++) await assert.rejects(cell.connect(), { reason: "unreachable" });
  reconnect();
  const lock = await first;
  const second = cell.lock("/x", { timeoutMs: 10_000 });
  await until("it waits", async () => (await cell.lockStatus("/x", { timeoutMs: 10_000 })).waiting === 1);
  await lock.close({ timeoutMs: 10_000 });
  assert.ok((await second).generation > lock.generation);
});

test("a lock whose session has expired is taken again in the next session", async (t) => {
  const { cell, other, skip } = await setUp(t);
  const old = await cell.lock("/x");
  const session = sessionOf(cell);
  const reconnect = cutOff(cell);
  await skip(settings.leaseMs + settings.graceMs, "expired");
  reconnect();
  // The cell still has the old session, and would tell its handle that it holds the lock.
  const next = cell.lock("/x", { timeoutMs: 10_000 });
  await until("the client waits", async () => (await other.lockStatus("/x")).waiting === 1);
  await other.call("end", { session });
  assert.deepEqual([(await next).isHeld, old.isHeld], [true, false]);
});

test("a lock that was broken before a failover is never held again, however long its check fails", async (t) => {
  const held: boolean[] = [];
  const { cell, events, skip, breakLock } = await setUp(t, {
    timeoutMs: 50,
    onEvent: (event) => (events.push(event), held.push(broken.isHeld)),
  });
  const [broken, kept] = [await cell.lock("/broken"), await cell.lock("/kept")];
  const reconnect = cutOff(cell);
  await skip(settings.leaseMs, "jeopardy");
  await breakLock("/broken");
  let failures = 0;
  failOver(t, cell, (name) => {
    if (name === "check" && ++failures <= 12) throw new NodeFailure("unknown", "no answer", { keepsNode: true });
  });
  reconnect();
  await until("safe", () => events.includes("safe"));
  assert.deepEqual(events, ["jeopardy", "failover", "safe"]);
  assert.deepEqual([held, broken.isHeld, kept.isHeld], [[false, false, false], false, true]);
});

test("a watch learns of a deletion whose event was lost in a failover", async (t) => {
  const { cell, other } = await setUp(t);
  const heard: string[] = [];
  const onEvent = (event: string, path: string): void => void heard.push(`${event} ${path}`);
  for (const path of ["/kept", "/deleted", "/replaced"]) await cell.open(path, { create: "may", onEvent });
  const reconnect = cutOff(cell);
  for (const path of ["/deleted", "/replaced"]) await (await other.open(path)).delete();
  await other.open("/replaced", { create: "must" });
  failOver(t, cell);
  reconnect();
  await until("both deletions are reported", () => heard.length >= 2);
  assert.deepEqual(heard.toSorted(), ["handleInvalid /deleted", "handleInvalid /replaced"]);
});

test("closing a broken lock leaves the client's newer lock, and its wait for one, alone", async (t) => {
  const { cell, other, breakLock } = await setUp(t);
  const lose = async () => {
    const lock = await cell.lock("/x");
    await breakLock("/x");
    await until("the lock is lost", () => !lock.isHeld);
    return lock;
  };
  const [first, second] = [await lose(), await lose()];
  const held = await other.lock("/x");
  const waiting = cell.lock("/x");
  await until("the client waits", async () => (await other.lockStatus("/x")).waiting === 1);
  const send = t.mock.method(masterOf(cell), "send");
  await first.close();
  await held.release();
  const newer = await waiting;
  await second.close();
  assert.deepEqual([newer.isHeld, await other.check(newer.sequencer)], [true, true]);
  assert.ok(send.mock.calls.every(({ arguments: [name] }) => name !== "close"));
});

test("a call that waits for a session which another call began has its own timeout", async (t) => {
  const { cell } = await setUp(t, { timeoutMs: 60_000 });
  let skippedMs = 0;
  const now = performance.now.bind(performance);
  t.mock.method(performance, "now", () => now() + skippedMs);
  const reconnect = cutOff(cell);
  const first = assert.rejects(cell.connect(), { reason: "unreachable" });
  skippedMs += 40_000;
  const second = cell.connect();
  skippedMs += 21_000;
  await first;
  reconnect();
  await second;
});

test("a lock that finds no master warns once, and stops trying when it is cancelled or times out", async (t) => {
  const { cell, other, warnings } = await setUp(t, { timeoutMs: 50 });
  const reconnect = cutOff(cell);
  const controller = new AbortController();
  const waiting = cell.lock("/x", { signal: controller.signal });
  const pass = async (): Promise<void> => {
    for (let i = 0; i < 5; i++) await assert.rejects(cell.connect(), { reason: "unreachable" });
  };
  await until("the warning", () => warnings.length > 0);
  await pass();
  controller.abort();
  await assert.rejects(waiting, { code: "cancelled" });
  await assert.rejects(cell.lock("/y", { timeoutMs: 20 }), { reason: "unreachable" });
  const open = t.mock.method(cell, "openHandle");
  await pass();
  reconnect();
  await cell.connect({ timeoutMs: Infinity });
  assert.ok(open.mock.callCount() <= 1);
  assert.equal(await other.read("/x"), undefined);
  assert.match(warnings.join("\n"), /^still waiting for the lock of \/x: no master answers.*$/);
});

test("a handle stops waiting for its lock when its session expires during an outage", async (t) => {
  const { cell, other, skip } = await setUp(t, { timeoutMs: 50 });
  await other.lock("/x");
  const waiting = assert.rejects((await cell.open("/x", { timeoutMs: Infinity })).acquire(), { reason: "expired" });
  await until("the client waits", async () => (await other.lockStatus("/x")).waiting === 1);
  cutOff(cell);
  await skip(settings.leaseMs + settings.graceMs, "expired");
  await waiting;
  await cell.close({ timeoutMs: 0 });
});

test("closing the client aborts the signals of its locks", async (t) => {
  const { cell } = await setUp(t);
  const file = await cell.open("/x", { create: "may" });
  const { signal } = await file.acquire();
  await cell.close();
  assert.ok(signal.aborted);
  await assert.rejects(file.acquire(), { reason: "closed" });
});

test("a lock leaves no handle behind if the answer to its open is lost for longer than the timeout", async (t) => {
  const { cell, other, warnings } = await setUp(t, { timeoutMs: 50 });
  await cell.connect({ timeoutMs: Infinity });
  const master = masterOf(cell);
  const ask = master.send.bind(master);
  t.mock.method(master, "send", async (name: string, ...rest: readonly unknown[]) => {
    const answer = await ask(name, ...rest);
    if (name === "openAndAcquire" && warnings.length === 0)
      throw new NodeFailure("unknown", "no answer", { keepsNode: true });
    return answer;
  });
  await (await cell.lock("/x", { isEphemeral: true })).release({ timeoutMs: Infinity });
  assert.equal(await other.read("/x"), undefined);
});

/**
 * Holds back the answer to the client's next call of this name. Resolves, once it has come, to a function that lets it
 * through.
 */
function holdAnswer(t: TestContext, cell: Chubby, held: string): Promise<() => void> {
  const master = masterOf(cell);
  const ask = master.send.bind(master);
  let isDone = false;
  return new Promise((onHeld) => {
    t.mock.method(master, "send", async (name: string, ...rest: readonly unknown[]) => {
      const answer = await ask(name, ...rest);
      if (name !== held || isDone) return answer;
      isDone = true;
      await new Promise<void>((pass) => onHeld(pass));
      return answer;
    });
  });
}

test("a watch hears of a deletion that overtakes the answer to its open", async (t) => {
  const { cell, other } = await setUp(t);
  const heard: string[] = [];
  const onEvent = (event: string, path: string): void => void heard.push(`${event} ${path}`);
  await cell.open("/later", { create: "may", onEvent });
  const held = holdAnswer(t, cell, "open");
  const opening = cell.open("/x", { create: "may", interests: ["contents"], onEvent });
  const pass = await held;
  await (await other.open("/x")).write("new");
  for (const path of ["/x", "/later"]) await (await other.open(path)).delete();
  await until("the later deletion is reported", () => heard.length === 1);
  pass();
  const file = await opening;
  assert.deepEqual(heard, ["handleInvalid /later"], "the caller has the handle before its listener is called");
  await until("the early events are reported", () => heard.length === 3);
  assert.deepEqual([heard.slice(1), file.isOpen], [["contents /x", "handleInvalid /x"], false]);
});

test("a grant from before a failover is not trusted", async (t) => {
  const { cell, events, breakLock } = await setUp(t);
  const file = await cell.open("/x", { create: "may" });
  const held = holdAnswer(t, cell, "acquire");
  const acquiring = file.acquire();
  const pass = await held;
  failOver(t, cell);
  await until("failover", () => events.includes("failover"));
  await breakLock("/x");
  pass();
  await assert.rejects(acquiring, { reason: "lockLost" });
});

test("a late answer to the check of an earlier lock does not end a newer lock", async (t) => {
  const { cell } = await setUp(t);
  const file = await cell.open("/x", { create: "may" });
  await file.acquire();
  let answer: ((isValid: boolean) => void) | undefined;
  const checking = file.checkLock(() => new Promise((resolve) => (answer = resolve)));
  await file.release();
  const newer = await file.acquire();
  answer!(false);
  await checking;
  assert.ok(newer.isHeld);
});

test("a watch of a file that the client may not read outlasts a failover", async (t) => {
  const { cell, events } = await setUp(t);
  const heard: string[] = [];
  const file = await cell.open("/x", { create: "may", onEvent: (event) => heard.push(event) });
  const isDeleted = t.mock.method(file, "isDeleted", () => Promise.reject(new Error("permission")));
  failOver(t, cell);
  await until("failover", () => events.includes("failover"));
  await new Promise(setImmediate);
  assert.deepEqual([isDeleted.mock.callCount(), heard], [1, []]);
});

test("an open that is cancelled while its answer is lost leaves no handle behind", async (t) => {
  const { cell, other } = await setUp(t);
  const controller = new AbortController();
  const master = masterOf(cell);
  const ask = master.send.bind(master);
  t.mock.method(master, "send", async (name: string, ...rest: readonly unknown[]) => {
    const answer = await ask(name, ...rest);
    if (name !== "open") return answer;
    controller.abort();
    throw new NodeFailure("unknown", "no answer", { keepsNode: true });
  });
  await assert.rejects(cell.open("/x", { create: "may", isEphemeral: true, signal: controller.signal }));
  await until("the file is gone", async () => (await other.read("/x")) === undefined);
});

test("a write that is queued behind a wait for the lock is not sent after the handle is closed", async (t) => {
  const { cell, other } = await setUp(t);
  await other.lock("/x");
  const file = await cell.open("/x");
  const calls = Promise.allSettled([file.acquire(), file.write("late")]);
  await until("the client waits", async () => (await other.lockStatus("/x")).waiting === 1);
  const send = t.mock.method(masterOf(cell), "send");
  await file.close();
  await calls;
  assert.ok(send.mock.calls.every(({ arguments: [name] }) => name !== "set"));
});

test("a caller that changes what it has read does not change the cache", async (t) => {
  const { cell } = await setUp(t);
  await cell.open("/x", { create: "must", contents: "a" });
  for (let i = 0; i < 3; i++) {
    const { contents } = (await cell.read("/x"))!;
    assert.equal(Buffer.from(contents).toString(), "a");
    contents.fill(0);
  }
});

test("a listing tells nothing about the contents of a file that the caller may not read", async (t) => {
  const { cell } = await setUp(t);
  await cell.open("/d/open", { create: "must", contents: "a" });
  const file = await cell.open("/d/secret", { create: "must", contents: "a", rights: ["change"] });
  await cell.open("/acl/nobody", { create: "must", acl: { read: "", write: "nobody", change: "nobody" } });
  await file.setAcl({ read: "nobody", write: "", change: "" });
  const [open, secret] = await cell.list("/d");
  assert.deepEqual([open?.length, secret?.length, secret?.checksum], [1, 0, 0]);
});

test("contents that no file can hold are refused at once", async (t) => {
  const { cell } = await setUp(t);
  const file = await cell.open("/x", { create: "must" });
  await assert.rejects(file.write(new Uint8Array(1 << 20), { timeoutMs: 5000 }), { reason: "quota", outcome: "never" });
});

test("a URL is refused as an endpoint", () => {
  assert.throws(() => new Chubby({ endpoints: ["chubby://127.0.0.1:7500"] }), /a host and a port/);
});
