import assert from "node:assert/strict";
import { test } from "node:test";

import { Turn } from "@quorate/net";

import { Dispatcher } from "./dispatcher.ts";

test("the hash of a transaction is returned after the writes to other nodes, which a batch shares", async (t) => {
  t.mock.method(performance, "now", () => 0);
  const turn = new Turn();
  let events: string[] = [];
  const send = (): string => {
    events.push("added");
    turn.atEnd(() => events.push("written"));
    return "0x01";
  };
  const onBug = (method: string): never => assert.fail(method);
  const dispatcher = new Dispatcher({ methods: { eth_sendRawTransaction: send }, onBug });
  const call = { jsonrpc: "2.0", id: 1, method: "eth_sendRawTransaction", params: [] };
  await dispatcher.answer(JSON.stringify(call));
  assert.deepEqual(events, ["added", "written"]);
  events = [];
  await dispatcher.answer(JSON.stringify([call, call]));
  assert.deepEqual(events, ["added", "added", "written", "written"]);
});

test("a request with too many values is not parsed", async () => {
  const dispatcher = new Dispatcher({ methods: {}, onBug: (method) => assert.fail(method) });
  const answer = await dispatcher.answer(`[${"0,".repeat(200_000)}`);
  assert.match(answer!, /-32600.*at most 200000 JSON values/);
});

test("other events run between the long calls of a batch", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const events: string[] = [];
  const long = (): void => {
    nowMs += 100;
    events.push("call");
  };
  const dispatcher = new Dispatcher({ methods: { long }, onBug: (method) => assert.fail(method) });
  setImmediate(() => events.push("other"));
  await dispatcher.answer(JSON.stringify([{ method: "long" }, { method: "long" }]));
  assert.deepEqual(events, ["call", "other", "call"]);
});

test("long requests share a limited amount of memory while they wait, and short ones need none of it", async () => {
  const { promise: opened, resolve: open } = Promise.withResolvers<string>();
  const methods = { wait: () => opened, now: () => "now" };
  const dispatcher = new Dispatcher({ methods, onBug: (method) => assert.fail(method), requestsBytes: 8 << 20 });
  const long = JSON.stringify({ id: 1, method: "wait", params: Array.from({ length: 20_000 }, () => ({})) });
  const admitted = [1, 2, 3].map(() => dispatcher.answer(long));
  const refused = dispatcher.answer(long);
  assert.match((await dispatcher.answer(JSON.stringify({ id: 1, method: "now" })))!, /"result":"now"/);
  open("done");
  assert.match((await refused)!, /-32005.*too many large requests/);
  for (const answer of await Promise.all(admitted)) assert.match(answer!, /"result":"done"/);
  assert.match((await dispatcher.answer(long))!, /"result":"done"/);
});
