import assert from "node:assert/strict";
import { test } from "node:test";

import { VERSIONS } from "../swim/member.ts";
import { plainWire } from "../plain-wire.ts";
import { aliveMessage, userMessages, NOTHING, receiveUser, serfHarness } from "../harness.fixture.ts";
import type { SerfMessage } from "./messages.ts";

const ASK = {
  type: "query",
  name: "load",
  payload: NOTHING,
  filters: [],
  ack: true,
  relayFactor: 0,
  timeoutMs: undefined,
} as const;

function query(changes: Partial<SerfMessage & { type: "query" }> = {}): SerfMessage {
  return {
    type: "query",
    ltime: 4,
    id: 77,
    source: "b",
    sourceNode: "b",
    filters: [],
    ack: false,
    noBroadcast: false,
    relayFactor: 0,
    timeoutMs: 3200,
    name: "load",
    payload: NOTHING,
    ...changes,
  };
}

test("the default timeout of a query grows with the cluster", () => {
  const harness = serfHarness(["b", "c"]);
  const id = harness.request(ASK);
  const answer = harness.responses.get(id);
  assert.ok(answer?.type === "asked");
  assert.equal(answer.timeoutMs, 3200); // 200 * 16 * ceil(log10(3 + 1))
  const { ltime, id: queryId } = answer;
  const reply = { type: "queryResponse", ltime, id: queryId, from: "b", payload: NOTHING } as const;
  receiveUser(harness, { ...reply, ack: true });
  receiveUser(harness, { ...reply, ack: false });
  receiveUser(harness, { ...reply, ack: false });
  assert.equal(harness.outputsOf("queryAck").length, 1);
  assert.equal(harness.outputsOf("queryResponse").length, 1, "the second copy of a response does not count");
  harness.runFor(3200);
  assert.equal(harness.outputsOf("queryDone").length, 1);
  receiveUser(harness, { ...reply, from: "c", ack: false });
  assert.equal(harness.outputsOf("queryResponse").length, 1, "too late");
});

test("a query is delivered once and answered once, before its timeout", () => {
  const harness = serfHarness(["b"]);
  receiveUser(harness, query());
  receiveUser(harness, query());
  assert.equal(harness.outputsOf("query").length, 1);
  const answer = { type: "respond", ltime: 4, id: 77, payload: Uint8Array.of(1) } as const;
  assert.equal(harness.responses.get(harness.request(answer))?.type, "done");
  assert.ok(userMessages(harness, "b").some((body) => body.type === "queryResponse" && body.payload[0] === 1));
  assert.equal(harness.responses.get(harness.request(answer))?.type, "refused");
  receiveUser(harness, query({ id: 78 }));
  harness.now += 3201;
  assert.equal(harness.responses.get(harness.request({ ...answer, id: 78 }))?.type, "refused");
});

test("a member that does not match the filters gossips the query further without delivering it", () => {
  const harness = serfHarness(["b"], { tags: { role: "db-primary" } });
  receiveUser(harness, query({ id: 1, filters: [{ type: "nodes", names: ["z"] }] }));
  receiveUser(harness, query({ id: 2, filters: [{ type: "tag", tag: "role", expression: "^web" }] }));
  assert.equal(harness.outputsOf("query").length, 0);
  receiveUser(harness, query({ id: 3, filters: [{ type: "tag", tag: "role", expression: "^db-" }] }));
  receiveUser(harness, query({ id: 4, filters: [{ type: "nodes", names: ["a"] }] }));
  assert.equal(harness.outputsOf("query").length, 2);
  harness.fire("gossip");
  const sent = userMessages(harness).flatMap((body) => (body.type === "query" ? [body.id] : []));
  assert.deepEqual(new Set(sent), new Set([1, 2, 3, 4]));
});

test("a query with noBroadcast is not gossiped further", () => {
  const harness = serfHarness(["b"]);
  harness.runFor(5000);
  harness.take();
  receiveUser(harness, query({ noBroadcast: true }));
  assert.equal(harness.outputsOf("query").length, 1);
  harness.runFor(2000);
  assert.ok(!userMessages(harness).some((body) => body.type === "query"));
});

test("responses are also relayed through other members", () => {
  const harness = serfHarness(["b", "c", "d"]);
  receiveUser(harness, query({ ack: true, relayFactor: 2 }));
  const relayed = harness.parts("user").filter(({ body }) => body.type === "relay");
  assert.equal(relayed.length, 2);
  const [relay] = relayed;
  assert.ok(relay?.body.type === "relay" && relay.body.destination === "b");
  receiveUser(harness, { ...relay.body, destination: "d" });
  assert.ok(userMessages(harness, "d").some((body) => body.type === "queryResponse"));
});

test("a ping query collects acknowledgements only", () => {
  const harness = serfHarness(["b"]);
  receiveUser(harness, query({ name: "_serf_ping", ack: true }));
  assert.equal(harness.outputsOf("query").length, 0);
  assert.ok(userMessages(harness, "b").some((body) => body.type === "queryResponse" && body.ack));
});

test("a query that is too long or has a reserved name is refused", () => {
  const harness = serfHarness([]);
  const long = harness.request({ ...ASK, payload: new Uint8Array(1024) });
  assert.equal(harness.responses.get(long)?.type, "refused");
  const taken = harness.request({ ...ASK, name: "_serf_conflict" });
  assert.equal(harness.responses.get(taken)?.type, "refused");
  assert.equal(harness.responses.get(harness.request({ ...ASK, name: "_serf_ping" }))?.type, "asked");
});

test("a key operation reaches all members, this node included, and collects their results", () => {
  const harness = serfHarness(["b"]);
  const id = harness.request({ type: "key", operation: "install", key: Uint8Array.of(7) });
  const [own] = harness.outputsOf("keyRequest");
  assert.deepEqual([own?.operation, own?.key], ["install", Uint8Array.of(7)]);
  const answer = { result: true, message: "", keys: ["k"], primaryKey: "k" };
  harness.request({ type: "keyDone", ltime: own!.ltime, id: own!.id, answer });
  const [sent] = harness.parts("user", "a");
  assert.ok(sent !== undefined);
  harness.receive("a", sent);
  receiveUser(harness, {
    type: "queryResponse",
    ltime: own!.ltime,
    id: own!.id,
    from: "b",
    ack: false,
    payload: plainWire.packKeyAnswer({ ...answer, result: false, message: "no keyring" }),
  });
  harness.runFor(7000);
  assert.deepEqual(harness.responses.get(id), {
    type: "keys",
    outcome: {
      nodes: 2,
      responses: 2,
      errors: 1,
      messages: [["b", "no keyring"]],
      keys: [["k", 2]],
      primaryKeys: [["k", 2]],
    },
  });
});

test("a list of keys that is too long for a response is truncated with a message", () => {
  const harness = serfHarness(["b"]);
  receiveUser(harness, query({ name: "_serf_list-keys", payload: plainWire.packKey(NOTHING) }));
  const keys = Array.from({ length: 50 }, (_, i) => `key ${i} ${"x".repeat(40)}`);
  const answer = { result: true, message: "", keys, primaryKey: "" };
  harness.request({ type: "keyDone", ltime: 4, id: 77, answer });
  const response = userMessages(harness, "b").find((body) => body.type === "queryResponse");
  assert.ok(response?.type === "queryResponse" && response.payload.length <= 1024);
  const cut = plainWire.unpackKeyAnswer(response.payload)!;
  assert.ok(cut.keys.length > 5 && cut.keys.length < 50);
  assert.match(cut.message, new RegExp(`showing first ${cut.keys.length} of 50`));
});

// Name conflicts.

for (const [mine, theirs, stops] of [
  [2, 1, false],
  [1, 2, true],
  [1, 1, true],
] as const) {
  test(`with ${mine} for and ${theirs} against its name, a node ${stops ? "stops" : "stays"}`, () => {
    const harness = serfHarness(["b", "c", "d"]);
    harness.receive("x", aliveMessage("a", 9, { address: "elsewhere" }));
    harness.fire("gossip");
    const asked = userMessages(harness).find((body) => body.type === "query");
    assert.ok(asked?.type === "query" && asked.name === "_serf_conflict");
    const { ltime, id } = asked;
    for (let i = 0; i < mine + theirs; i++) {
      const address = i < mine ? "a" : "elsewhere";
      const payload = plainWire.packConflict({ name: "a", address, tags: {}, status: "alive", versions: VERSIONS });
      receiveUser(harness, { type: "queryResponse", ltime, id, from: `m${i}`, ack: false, payload });
    }
    harness.runFor(7000);
    assert.equal(harness.outputsOf("nameTaken").length, stops ? 1 : 0);
  });
}

test("a member responds to a conflict query with the address of the name, unless the name is its own", () => {
  const harness = serfHarness(["b", "c"]);
  const ask = (name: string, id: number) =>
    receiveUser(harness, query({ id, name: "_serf_conflict", payload: new TextEncoder().encode(name) }));
  ask("a", 1);
  assert.deepEqual(userMessages(harness, "b"), []);
  ask("c", 2);
  const [answer] = userMessages(harness, "b");
  assert.ok(answer?.type === "queryResponse");
  assert.equal(plainWire.unpackConflict(answer.payload)?.address, "c");
});
