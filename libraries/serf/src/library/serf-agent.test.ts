/** The public agent, as far as it needs no time for gossip. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { until } from "@quorate/testkit/wait";

import { listed, start } from "./agents.fixture.ts";
import { SerfAgent } from "./serf-agent.ts";
import { startAgent } from "./start-agent.ts";

const [KEY, OTHER_KEY] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString("base64")) as [string, string];
const collectMs = 60_000;
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

test("an agent takes its profile and its advertised address from the options, and coalesces no events", async (t) => {
  const options = { name: "a", listen: "127.0.0.1:0", advertise: "192.0.2.1:1234", profile: "wan" } as const;
  const { agent, address } = await startAgent(options, SILENT, () => {});
  t.after(() => agent.stop());
  assert.equal(agent.config.profile, "wan");
  assert.equal(address, options.advertise);
  const heard: unknown[] = [];
  agent.subscribe((event) => event.type === "user" && heard.push(event.payload[0]));
  for (const byte of [1, 2, 3]) await agent.userEvent("drop", Uint8Array.of(byte), true);
  await until("the last event has arrived", () => heard.includes(3));
  assert.deepEqual(heard, [1, 2, 3]);
});

test("a query's tags match only whole values", async (t) => {
  const a = await start(t, "a", { tags: { role: "web.1" } });
  const asked: string[] = [];
  a.onQuery("q", ({ text }) => (asked.push(text), text));
  for (const role of ["eb.1", "web.", "we..1"]) await a.query("q", role, { tags: { role }, collectMs: 1 });
  await a.query("q", "web.1", { tags: { role: "web.1" }, collectMs, maxReplies: 1 });
  assert.deepEqual(asked, ["web.1"]);
});

test("a query no longer counts as open once its call has ended", async (t) => {
  const a = await start(t, "a");
  a.onQuery("q", () => "me");
  for (let i = 0; i < 1100; i++) await a.query("q", "", { collectMs, maxReplies: 1 });
  for (let i = 0; i < 1100; i++) {
    const cancelling = new AbortController();
    const call = a.query("unanswered", "", { collectMs, signal: cancelling.signal });
    cancelling.abort();
    await assert.rejects(call, { code: "cancelled" });
  }
});

test("a listener that is added or removed during an event does not get that event", async (t) => {
  const a = await start(t, "a");
  let calls = 0;
  const once = (): void => {
    const remove = a.onEvent("x", () => {
      remove();
      removeOther();
      if (++calls < 10) once();
    });
  };
  once();
  const removeOther = a.onEvent("x", () => calls++);
  await a.event("x");
  await until("the event has arrived", () => calls > 0);
  assert.equal(calls, 1);
});

test("an agent that started alone joins its seed once that is up", async (t) => {
  const listen = `${ownAddress()}:7946`;
  const a = await start(t, "a", { seeds: [listen], profile: "local" });
  await start(t, "b", { listen, profile: "local" });
  await until("a has joined b", () => listed(a) === "a alive, b alive");
});

test("an agent admits only members with its key", async (t) => {
  const a = await start(t, "a", { secret: [KEY, OTHER_KEY] });
  const seeds = [a.address];
  assert.equal(listed(await start(t, "plain", { seeds })), "plain alive");
  assert.equal(listed(await start(t, "wrong", { seeds, secret: KEY.replace("A", "B") })), "wrong alive");
  assert.equal(listed(await start(t, "b", { seeds, secret: [OTHER_KEY, KEY] })), "a alive, b alive");
});

test("an agent refuses wrong options and arguments, and frees its port after a failed start", async (t) => {
  const a = await start(t, "a");
  const listen = `${ownAddress()}:7946`;
  const failing = (options: object) => SerfAgent.start({ name: "b", listen, ...options });
  for (const options of [{ port: 1 }, { listen: "7946" }, { seeds: "a" }, { seeds: ["7946"] }, { profile: "x" }]) {
    await assert.rejects(failing(options), TypeError);
  }
  await assert.rejects(failing({ listen: "0.0.0.0:0" }), /pass a secret/);
  await assert.rejects(failing({ seeds: ["192.0.2.1"] }), /192.0.2.1, so pass a secret/);
  await assert.rejects(failing({ secret: "a password" }), /openssl rand/);
  await assert.rejects(failing({ tags: { a: "x".repeat(512) } }), RangeError);
  await assert.rejects(failing({ listen: a.address }), { code: "address" });
  const cancelling = new AbortController();
  const cancelled = failing({ signal: cancelling.signal });
  cancelling.abort();
  await assert.rejects(cancelled, { code: "cancelled" });
  await start(t, "b", { listen });
  await assert.rejects(a.event("é".repeat(200), "x".repeat(200)), RangeError);
  await assert.rejects(a.query("q", "x".repeat(1024)), RangeError);
  await assert.rejects(a.setTags({ a: "x".repeat(512) }), RangeError);
  await assert.rejects(a.event("e", { json: true } as never), TypeError);
  await assert.rejects(a.query("q", "", { collectMs, timeoutMs: 1 }), { code: "unavailable", outcome: "unknown" });
});
