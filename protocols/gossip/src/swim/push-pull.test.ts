import assert from "node:assert/strict";
import { test } from "node:test";

import type { MemberRecord } from "./member.ts";
import { VERSIONS } from "./member.ts";
import type { PushPull } from "./messages.ts";
import { plainWire } from "../plain-wire.ts";
import { aliveMessage, NOTHING, type SwimHarness, swimHarness } from "../harness.fixture.ts";

function record(name: string, changes: Partial<MemberRecord> = {}): MemberRecord {
  return { name, address: name, incarnation: 1, meta: NOTHING, versions: VERSIONS, state: "alive", ...changes };
}

function state(...members: readonly MemberRecord[]): PushPull {
  return { type: "pushPull", exchange: 7, reply: false, join: false, members, state: undefined };
}

function sentPushPull(harness: SwimHarness): PushPull {
  const [sent] = harness.streams();
  assert.ok(sent?.message.type === "pushPull");
  return sent.message;
}

test("a join is answered once the other node's state was merged", () => {
  const harness = swimHarness([]);
  const id = harness.request({ type: "join", addresses: ["10.0.0.1:7946"], replay: false });
  const { exchange, join, members } = sentPushPull(harness);
  assert.ok(join);
  assert.deepEqual(
    members.map(({ name }) => name),
    ["a"],
  );
  assert.equal(harness.responses.get(id), undefined);
  harness.receiveStream("10.0.0.1:7946", { ...state(record("b"), record("c")), exchange, reply: true });
  assert.deepEqual(harness.responses.get(id), { type: "joined", contacted: 1, failures: [] });
  assert.equal(harness.state("c"), "alive");
});

test("the response to a join lists failed addresses with the reason", () => {
  const harness = swimHarness([]);
  const id = harness.request({ type: "join", addresses: ["p", "q", "r"], replay: false });
  const [p, q] = harness.streams().map(({ message }) => (message.type === "pushPull" ? message.exchange : 0));
  harness.receiveStream("p", { type: "streamError", exchange: p!, text: "no" });
  harness.node.onUnreachable(harness, "r");
  harness.fire(`exchange:${q!}`);
  assert.deepEqual(harness.responses.get(id), {
    type: "joined",
    contacted: 0,
    failures: [
      { address: "p", reason: "no" },
      { address: "r", reason: "unreachable" },
      { address: "q", reason: "no answer in time" },
    ],
  });
});

test("a push/pull is answered with the whole state before it is merged", () => {
  const harness = swimHarness(["b"]);
  harness.receiveStream("127.0.0.1:40000", state(record("z", { versions: [9, 9, 9, 2, 5, 5] })));
  const [answer] = harness.streams();
  assert.equal(answer?.to, "127.0.0.1:40000");
  assert.ok(answer.message.type === "pushPull" && answer.message.reply);
  assert.equal(answer.message.exchange, 7);
  assert.equal(harness.state("z"), undefined);
  assert.match(harness.notesOf("mergeRefused")[0]!.reason, /protocol version/);
});

test("a member that is dead in a push/pull becomes suspect", () => {
  const harness = swimHarness(["b", "c"]);
  harness.receiveStream("b", state(record("c", { state: "dead" })));
  assert.equal(harness.state("c"), "suspect");
  harness.receiveStream("b", state(record("b", { state: "left" })));
  assert.equal(harness.state("b"), "left");
});

test("a node that is dead in a push/pull refutes it", () => {
  const harness = swimHarness(["b"]);
  harness.receiveStream("b", state(record("a", { state: "dead", incarnation: 4 })));
  assert.equal(harness.swim.states.self.incarnation, 5);
});

test("a stream ping for another name is not answered", () => {
  const harness = swimHarness([]);
  const source = { name: "b", address: "b" };
  harness.receiveStream("b", { type: "streamPing", exchange: 1, seq: 2, node: "z", source });
  assert.deepEqual(harness.streams(), []);
  harness.receiveStream("b", { type: "streamPing", exchange: 1, seq: 2, node: "a", source });
  assert.deepEqual(
    harness.streams().map(({ message }) => message),
    [{ type: "streamAck", exchange: 1, seq: 2 }],
  );
});

test("a repeated or unexpected reply is ignored", () => {
  const harness = swimHarness([]);
  harness.receiveStream("x", { ...state(record("x")), reply: true });
  assert.equal(harness.state("x"), undefined);
});

test("a state with a member that is not admitted is refused as a whole", () => {
  const tags = { cluster: "blue" };
  const meta = plainWire.packTags(tags);
  const harness = swimHarness([], { meta, joinPolicy: { type: "tagged", tags } });
  const green = record("g");
  const id = harness.request({ type: "join", addresses: ["g"], replay: false });
  const { exchange } = sentPushPull(harness);
  harness.receiveStream("g", { ...state(green), exchange, reply: true });
  const answer = harness.responses.get(id);
  assert.ok(answer?.type === "joined" && answer.contacted === 0);
  assert.match(answer.failures[0]!.reason, /no tag cluster=blue/);
  assert.equal(harness.state("g"), undefined);
  harness.receive("g", aliveMessage("g"));
  assert.equal(harness.state("g"), undefined, "gossip does not add it either");
});

test("a leave is answered once it was gossiped", () => {
  const harness = swimHarness(["b", "c"]);
  harness.runFor(3000);
  const id = harness.request({ type: "leave" });
  assert.equal(harness.responses.get(id), undefined);
  for (let i = 0; i < 10 && harness.timers.has("gossip"); i++) harness.fire("gossip");
  assert.ok(harness.parts("dead").every(({ node, from }) => node === "a" && from === "a"));
  harness.fire("leave");
  assert.deepEqual(harness.responses.get(id), { type: "left" });
  harness.receive("b", { type: "suspect", node: "a", incarnation: 1, from: "b" });
  assert.equal(harness.state("a"), "left", "a node that left does not refute its death");
});

test("a node without other members leaves at once", () => {
  const harness = swimHarness([]);
  const id = harness.request({ type: "leave" });
  harness.fire("leave");
  assert.deepEqual(harness.responses.get(id), { type: "left" });
});

test("a node that left can join again with a higher incarnation", () => {
  const harness = swimHarness(["b"]);
  harness.request({ type: "leave" });
  harness.runFor(20_000);
  harness.request({ type: "join", addresses: ["b"], replay: false });
  assert.deepEqual([harness.state("a"), harness.swim.states.self.incarnation], ["alive", 2]);
});

test("metadata that is too long is refused; new metadata increments the incarnation", () => {
  const harness = swimHarness(["b"]);
  const refused = harness.request({ type: "setMeta", meta: new Uint8Array(513) });
  assert.equal(harness.responses.get(refused)?.type, "refused");
  harness.request({ type: "setMeta", meta: Uint8Array.of(1) });
  assert.equal(harness.swim.states.self.incarnation, 2);
  harness.fire("gossip");
  assert.ok(harness.parts("alive").some(({ node, meta }) => node === "a" && meta[0] === 1));
});
