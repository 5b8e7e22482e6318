/** Tests what the signal, the timeout and `close` do to the calls of `open` and `run`. */

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { recordingLog } from "../conventions.fixture.ts";
import { broadcastChannelTransport, memoryStorage, open, webSocketTransport } from "@quorate/package/consensus";
import { json, type Process, run, transportConformance, type VocabularyOf } from "@quorate/package/process";

let clusters = 0;

function journal(apply: (line: string) => unknown = () => {}) {
  const lines: string[] = [];
  return { lines, apply: (line: string) => (lines.push(line), apply(line)), snapshot: () => [], restore() {} };
}

function alone(cluster = `options ${++clusters}`) {
  return { name: "a", members: ["a"], transport: broadcastChannelTransport(cluster), storage: memoryStorage() };
}

test("a command is not applied if its signal aborts before there is a leader", async () => {
  const cluster = `options ${++clusters}`;
  const start = (name: string) =>
    open({ ...alone(cluster), name, members: ["a", "b"], electionMs: 50, machine: journal() });
  const a = await start("a");
  const controller = new AbortController();
  const { signal } = controller;
  const calls = [a.execute("cancelled", { signal }), a.read(() => 1, { signal }), a.removeMember("b", { signal })];
  controller.abort("enough");
  for (const call of calls) await assert.rejects(call, { code: "cancelled", cause: "enough" });
  await assert.rejects(a.execute("late", { signal }), { code: "cancelled", outcome: "never" });
  const b = await start("b");
  const kept = new AbortController().signal;
  await a.execute("kept", { signal: kept, timeoutMs: Infinity });
  assert.deepEqual(await b.read(({ lines }) => lines), ["kept"]);
  assert.deepEqual([getEventListeners(signal, "abort"), getEventListeners(kept, "abort")], [[], []]);
  await Promise.all([a.close({ timeoutMs: 0 }), b.close({ timeoutMs: 0 })]);
});

test("a request that is cancelled on its way to the leader has an unknown outcome", async () => {
  await using replica = await open({ ...alone(), machine: journal() });
  await replica.execute("first");
  const controller = new AbortController();
  const transferring = replica.transferLeadership(undefined, { signal: controller.signal });
  // A removal is not on its way yet, because it first asks whether enough members would be left.
  const removing = replica.removeMember("b", { signal: controller.signal });
  controller.abort();
  await Promise.all([
    assert.rejects(transferring, { code: "cancelled", outcome: "unknown" }),
    assert.rejects(removing, { code: "cancelled", outcome: "never" }),
  ]);
});

test("close lets a waiting command finish, but gives up on a hanging machine after its timeout", async () => {
  const replica = await open({ ...alone(), machine: journal(() => 7) });
  const [result] = await Promise.all([replica.execute("last"), replica.close({ timeoutMs: Infinity })]);
  assert.equal(result, 7);

  const machine = journal(() => new Promise(() => {}));
  const hanging = await open({ ...alone(), machine });
  const refused = assert.rejects(hanging.execute("for ever"), { code: "closed", outcome: "unknown" });
  await until(() => machine.lines.length === 1);
  await hanging.close({ timeoutMs: 10 });
  await refused;
});

test("an open that is cancelled releases its storage", async () => {
  const controller = new AbortController();
  const options = { ...alone(), machine: journal() };
  const transport = { open: () => controller.abort(), send() {}, close() {} };
  await assert.rejects(open({ ...options, transport, signal: controller.signal }), { code: "cancelled" });
  const replica = await open(options);
  await assert.rejects(open({ ...alone(), storage: options.storage, machine: journal() }), { code: "storage" });
  await replica.close();
});

test("a failure of the machine is logged once, and passed to onFatal", async () => {
  const logger = recordingLog();
  const errors: Error[] = [];
  const machine = journal(() => assert.fail("broken"));
  const replica = await open({ ...alone(), machine, logger, onFatal: (error) => errors.push(error) });
  await assert.rejects(replica.execute("x"), { code: "closed" });
  await until(() => errors.length === 1);
  assert.deepEqual(logger.lines, ["this member has stopped"]);
});

type Words = VocabularyOf<{ Message: null; Timer: string; Request: "soon" | "never"; Response: string }>;

test("a request to a process obeys its signal and the member's timeout, and close waits for its reply", async () => {
  const process: Process<Words> = {
    onStart() {},
    onMessage() {},
    onRequest: (ctx, id, request) => (request === "soon" ? ctx.setTimer(String(id), 20) : undefined),
    onTimer: (ctx, id) => ctx.reply(Number(id), "done"),
  };
  const member = await run<Words>({ ...alone(), process, codecs: { messages: json() }, timeoutMs: 1 });
  await assert.rejects(member.request("never"), { code: "unavailable", outcome: "unknown" });
  const signal = AbortSignal.timeout(1);
  await assert.rejects(member.request("never", { signal, timeoutMs: Infinity }), {
    code: "cancelled",
    outcome: "unknown",
  });
  const reply = member.request("soon", { timeoutMs: Infinity });
  await member.close({ timeoutMs: Infinity });
  assert.equal(await reply, "done");
  await assert.rejects(member.request("soon"), { code: "closed", outcome: "never" });
  await member[Symbol.asyncDispose]();
});

test("an address that the transport cannot use is refused before it is proposed", async () => {
  const socket = { binaryType: "", readyState: 0, bufferedAmount: 0, send() {}, close() {}, addEventListener() {} };
  const transport = webSocketTransport({ connect: () => socket });
  await using replica = await open({ ...alone(), members: { a: "ws://a" }, transport, machine: journal() });
  await assert.rejects(replica.addMember("d", "10.0.0.4:7101"), /TypeError: .*must be a ws:/);
  await assert.rejects(replica.updateMember("a", { address: "10.0.0.4:7101" }), /TypeError: .*must be a ws:/);
  await assert.rejects(replica.updateMember("a", {}), /needs address or isVoter/);
});

test("nested options are checked too", async () => {
  const wrong = (options: object) => options as never;
  const tcp = { name: "a", members: { a: "127.0.0.1:0" }, storage: memoryStorage(), machine: journal() };
  await assert.rejects(open({ ...tcp, tls: wrong({ cret: "" }) }), /TypeError: tls.cret is not an option/);
  await assert.rejects(open({ ...tcp, tls: { cert: "a.crt", key: "a.key", ca: "ca.crt" } }), /TypeError: .*PEM/);
  await assert.rejects(open({ ...tcp, cluster: wrong(tcp.members) }), /TypeError: .*`members`/);
  const process = { onStart() {}, onMessage() {} };
  await assert.rejects(run({ ...alone(), process, codecs: wrong({ record: json() }) }), /codecs.record is not/);
  assert.throws(() => webSocketTransport(wrong({ uri: "" })), /uri is not an option/);
  assert.throws(
    () => transportConformance(() => broadcastChannelTransport("a"), wrong({ address: {} })),
    /address is not/,
  );
});
