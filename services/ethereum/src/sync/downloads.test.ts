import assert from "node:assert/strict";
import { test } from "node:test";

import { decode, encode, MalformedInput } from "@quorate/kernel";
import { until } from "@quorate/testkit/wait";

import { open } from "../execution-client.fixture.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { ANSWER_ITEMS, downloadCodec, type DownloadMessage, Downloads } from "./downloads.ts";

test("a request or an answer with too many items, or with a long key, is not decoded", () => {
  const many = <T>(item: T) => Array.from({ length: ANSWER_ITEMS + 1 }, () => item);
  const messages: readonly DownloadMessage[] = [
    { type: "nodes", id: 1, keys: many("") },
    { type: "nodes", id: 1, keys: ["0".repeat(67)] },
    { type: "items", id: 1, items: many(new Uint8Array()) },
    { type: "headers", id: 1, from: 1, count: ANSWER_ITEMS + 1 },
  ];
  for (const message of messages) {
    assert.throws(() => decode(downloadCodec, encode(downloadCodec, message)), MalformedInput);
  }
});

test("a node that has exceeded its rate limit waits for its answer, and others do not", async () => {
  const execution = { client: await open(), store: new MemoryStore() };
  await execution.client.nodes.put("00", new Uint8Array(64 << 20));
  const answered: string[] = [];
  const downloads = new Downloads({
    originOf: () => undefined,
    send: (to) => answered.push(to),
    offered: () => execution,
    onError: assert.ifError,
  });
  for (const [i, from] of ["a", "a", "b"].entries()) {
    downloads.onMessage(from, { type: "nodes", id: i, keys: ["00"] });
    if (i === 0) await until("the first request is answered", () => answered.length > 0);
  }
  await until("b has its answer", () => answered.includes("b"));
  assert.deepEqual(answered, ["a", "b"]);
});

test("only the node that was asked can answer a request", async () => {
  const sent: DownloadMessage[] = [];
  const downloads = new Downloads({
    originOf: () => undefined,
    send: (_to, message) => sent.push(message),
    offered: () => undefined,
    onError: assert.ifError,
  });
  const answer = downloads.ask("a", { type: "headers", from: 1, count: 1 }, false);
  const { id } = sent[0]!;
  downloads.onMessage("b", { type: "unready", id });
  downloads.onMessage("a", { type: "items", id, items: [] });
  assert.deepEqual(await answer, []);
});

test("unknown nodes share one rate limit, and a request that would wait too long for it is dropped", async () => {
  const execution = { client: await open(), store: new MemoryStore() };
  await execution.client.nodes.put("00", new Uint8Array(128 << 20));
  const answered: string[] = [];
  const downloads = new Downloads({
    originOf: (node) => (node === "known" ? undefined : node),
    send: (to) => answered.push(to),
    offered: () => execution,
    onError: assert.ifError,
  });
  for (const from of ["first", "second", "known"]) downloads.onMessage(from, { type: "nodes", id: 1, keys: ["00"] });
  await until("none is being read", () => downloads["serving"].size === 0 && answered.length > 1);
  assert.deepEqual(answered.toSorted(), ["first", "known"]);
});

test("many requests from one address do not delay the whole answer to another", async () => {
  const execution = { client: await open(), store: new MemoryStore() };
  await execution.client.nodes.put("00", new Uint8Array(1));
  const answered: string[] = [];
  const downloads = new Downloads({
    originOf: (node) => node[0],
    send: (to) => answered.push(to),
    offered: () => execution,
    onError: assert.ifError,
  });
  for (const from of ["a1", "a2", "a3", "a4"]) downloads.onMessage(from, { type: "nodes", id: 1, keys: ["00"] });
  downloads.onMessage("b1", { type: "nodes", id: 1, keys: Array.from({ length: 100 }, () => "00") });
  await until("all are answered", () => answered.length === 5);
  assert.deepEqual(answered, ["a1", "b1", "a2", "a3", "a4"]);
});
