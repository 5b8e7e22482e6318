/** How the mesh follows docs/reference/conventions.md: signals, timeouts, errors and closing. */

import assert from "node:assert/strict";
import { getEventListeners, once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test, type TestContext } from "node:test";

import { QuorateError } from "@quorate/calls";
import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { dropMessages, member, Warnings } from "./mesh.fixture.ts";
import { Transport } from "./transport.ts";

/** Starts a seed that accepts connections and never answers. */
async function silentSeed(t: TestContext, onConnection: () => void): Promise<string> {
  const server = createServer((socket) => {
    socket.on("error", () => {}).resume();
    onConnection();
  });
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("a join that is cancelled or times out releases its port and its directory", async (t) => {
  const [dataDir, abort] = [temporaryDirectory(t), new AbortController()];
  const earlier = await member(t, "a");
  await earlier.close();
  const options = {
    listen: earlier.address,
    dataDir,
    seeds: [await silentSeed(t, () => abort.abort("stop"))],
    pruneAfterMs: 600_000,
  };
  await assert.rejects(member(t, "a", { ...options, signal: abort.signal }), {
    code: "cancelled",
    outcome: "never",
    cause: "stop",
  });
  await assert.rejects(member(t, "a", { ...options, timeoutMs: 1 }), { code: "unavailable", outcome: "never" });
  const later = new AbortController();
  const mesh = await member(t, "a", { ...options, seeds: [], signal: later.signal });
  assert.equal(getEventListeners(later.signal, "abort").length, 0);
  await mesh.close();
});

test("join rejects if the data of a seed that has answered stays out of reach", async (t) => {
  const seed = await member(t, "seed");
  seed.counter("visits").increment();
  await seed.replicated(1);
  dropMessages(t, ({ type }) => type === "changes");
  await assert.rejects(member(t, "a", { seeds: [seed.address], timeoutMs: 200 }), {
    code: "unavailable",
    message: /data has not arrived/,
  });
});

test("a port or a directory that is in use causes a QuorateError", async (t) => {
  const dataDir = temporaryDirectory(t);
  const a = await member(t, "a", { dataDir });
  await assert.rejects(member(t, "b", { listen: a.address }), { name: "QuorateError", code: "address" });
  await assert.rejects(member(t, "b", { dataDir }), { name: "QuorateError", code: "storage" });
  await a.close();
});

test("a cancelled wait for replicas has an unknown outcome, and asks for no more confirmations", async (t) => {
  const a = await member(t, "a");
  const b = await member(t, "b", { seeds: [a.address] });
  const send = t.mock.method(Transport.prototype, "send");
  const abort = new AbortController();
  b.counter("visits").increment();
  const waiting = b.replicated(3, { signal: abort.signal, timeoutMs: Infinity });
  abort.abort();
  await assert.rejects(waiting, { code: "cancelled", outcome: "unknown" });
  await assert.rejects(b.replicated(3, { signal: abort.signal }), { code: "cancelled", outcome: "never" });
  await new Promise(setImmediate);
  assert.doesNotMatch(JSON.stringify(send.mock.calls.map((call) => call.arguments[3])), /"confirm"/);
});

test("close gives up on the handover after its timeout, and ends the calls that wait", async (t) => {
  const logger = new Warnings();
  const a = await member(t, "a", { pruneAfterMs: 600_000 });
  const b = await member(t, "b", { seeds: [a.address], pruneAfterMs: 600_000, logger });
  t.mock.method(Transport.prototype, "send", () => {});
  b.counter("visits").increment();
  const waiting = b.replicated(2, { timeoutMs: Infinity }).catch((error: unknown) => error);
  await Promise.all([b.close({ timeoutMs: 0 }), b[Symbol.asyncDispose](), a.close({ timeoutMs: 0 })]);
  const error = await waiting;
  assert.ok(error instanceof QuorateError);
  assert.deepEqual([error.code, error.outcome], ["closed", "unknown"]);
  assert.match(await logger.of("lastCopy"), /no other member has confirmed/);
  assert.throws(() => b.subscribe("news", () => {}), { code: "closed" });
  assert.equal(b.counter("visits").value, 1);
});

test("a caller's mistake is a TypeError or a RangeError", async (t) => {
  for (const wrong of [{ port: 0 }, { listen: 7946 }, { listen: "7946" }, { logger: {} }, { pruneAfterMs: "5000" }]) {
    await assert.rejects(member(t, "a", wrong as never), TypeError);
  }
  const a = await member(t, "a");
  await assert.rejects(a.replicated(1, { timeout: 5 } as never), /did you mean timeoutMs/);
  await assert.rejects(a.replicated(undefined as never), TypeError);
  await assert.rejects(a.replicated(0), RangeError);
  await assert.rejects(a.close({ timeoutMs: -1 }), RangeError);
  assert.throws(() => a.set("s").add("x", { ttl: 5 } as never), /did you mean ttlMs/);
  assert.throws(() => a.set("s").has(7 as never), TypeError);
  assert.throws(() => a.presence("p").untrack(7 as never), TypeError);
  assert.throws(() => a.counter("c").increment("1" as never), TypeError);
});
