import assert from "node:assert/strict";
import { test } from "node:test";

import { copy } from "@quorate/kernel";

import { lan } from "../swim/config.ts";
import type { PushPull } from "../swim/messages.ts";
import { plainWire } from "../plain-wire.ts";
import {
  aliveMessage,
  NOTHING,
  receiveUser,
  Harness,
  serfHarness,
  type SerfHarness,
  userMessages,
} from "../harness.fixture.ts";
import { serfDefaults } from "./config.ts";
import { LTIME_MAX, type SerfMessage, type SerfState } from "./messages.ts";
import type { SerfVocabulary } from "./vocabulary.ts";
import { Serf } from "./serf.ts";

function statuses(harness: SerfHarness): { [name: string]: string } {
  return Object.fromEntries(harness.node.memberList().map(({ name, status }) => [name, status]));
}

function deliveredChanges(harness: SerfHarness): readonly unknown[] {
  return harness
    .outputsOf("members")
    .flatMap(({ change, members }) => members.map(({ address, tags }) => [change, address, tags]));
}

const EMPTY_STATE: SerfState = { ltime: 1, statusLTimes: [], left: [], eventLTime: 1, events: [], queryLTime: 1 };

function exchange(harness: SerfHarness, state: Partial<SerfState>, members: PushPull["members"] = []): void {
  const message: PushPull = {
    type: "pushPull",
    exchange: 1,
    reply: false,
    join: false,
    members,
    state: { ...EMPTY_STATE, ...state },
  };
  harness.receiveStream("b", message);
}

const event = (ltime: number, name: string, payload = NOTHING, coalesce = false): SerfMessage => ({
  type: "userEvent",
  ltime,
  name,
  payload,
  coalesce,
});

// Members and intents.

test("a member that announced its leave has left, one that did not has failed", () => {
  const harness = serfHarness(["b", "c"]);
  receiveUser(harness, { type: "leave", ltime: 5, node: "b", prune: false });
  assert.equal(statuses(harness)["b"], "leaving");
  harness.receive("b", { type: "dead", node: "b", incarnation: 1, from: "c" });
  harness.receive("c", { type: "dead", node: "c", incarnation: 1, from: "b" });
  assert.deepEqual(statuses(harness), { a: "alive", b: "left", c: "failed" });
});

test("a member that declares itself dead has left, even if its intent was lost", () => {
  const harness = serfHarness(["b"]);
  harness.receive("b", { type: "dead", node: "b", incarnation: 1, from: "b" });
  assert.equal(statuses(harness)["b"], "left");
});

test("an intent that arrives before its member counts when the member is added", () => {
  const harness = serfHarness([]);
  receiveUser(harness, { type: "leave", ltime: 9, node: "x", prune: false });
  harness.addMembers("x");
  assert.equal(statuses(harness)["x"], "leaving");
});

test("the intent with the latest time counts, in any order of arrival", () => {
  const harness = serfHarness(["b"]);
  receiveUser(harness, { type: "join", ltime: 9, node: "b" });
  receiveUser(harness, { type: "leave", ltime: 8, node: "b", prune: false });
  assert.equal(statuses(harness)["b"], "alive");
  receiveUser(harness, { type: "leave", ltime: 10, node: "b", prune: false });
  receiveUser(harness, { type: "join", ltime: 11, node: "b" });
  assert.equal(statuses(harness)["b"], "alive");
});

test("an intent is gossiped further once", () => {
  const harness = serfHarness(["b"]);
  harness.runFor(5000);
  harness.take();
  const intent: SerfMessage = { type: "leave", ltime: 9, node: "b", prune: false };
  receiveUser(harness, intent);
  const count = () => {
    harness.runFor(3000);
    return userMessages(harness).filter((body) => body.type === "leave").length;
  };
  assert.ok(count() > 0);
  receiveUser(harness, intent);
  assert.equal(count(), 0);
});

test("a leave of this node from before a restart is refuted by a join", () => {
  const harness = serfHarness(["b"]);
  receiveUser(harness, { type: "leave", ltime: 9, node: "a", prune: false });
  assert.equal(statuses(harness)["a"], "alive");
  harness.fire("gossip");
  assert.ok(userMessages(harness).some((body) => body.type === "join" && body.ltime === 10));
});

test("an operator can turn a failed member into one that left, or remove it", () => {
  const harness = serfHarness(["b", "c"]);
  for (const node of ["b", "c"]) harness.receive("x", { type: "dead", node, incarnation: 1, from: "x" });
  harness.request({ type: "forceLeave", node: "b", prune: false });
  harness.request({ type: "forceLeave", node: "c", prune: true });
  assert.deepEqual(statuses(harness), { a: "alive", b: "left" });
  const refused = harness.request({ type: "forceLeave", node: "unknown", prune: false });
  assert.equal(harness.responses.get(refused)?.type, "refused");
});

test("failed members and those that left are removed after their timeouts", () => {
  const harness = serfHarness(["b", "c"], { reconnectTimeoutMs: 60_000, tombstoneMs: 30_000 });
  harness.receive("b", { type: "dead", node: "b", incarnation: 1, from: "b" });
  harness.receive("x", { type: "dead", node: "c", incarnation: 1, from: "x" });
  harness.runFor(46_000);
  assert.deepEqual(statuses(harness), { a: "alive", c: "failed" });
  harness.runFor(30_000);
  assert.deepEqual(statuses(harness), { a: "alive" });
  const reaped = harness.outputsOf("members").filter(({ change }) => change === "reap");
  assert.deepEqual(
    reaped.map(({ members }) => members[0]?.name),
    ["b", "c"],
  );
});

test("a node tries to reconnect to failed members", () => {
  const harness = serfHarness(["b"]);
  harness.receive("x", { type: "dead", node: "b", incarnation: 1, from: "x" });
  harness.take();
  harness.streams();
  harness.fire("reconnect");
  assert.ok(harness.streams().some(({ to, message }) => to === "b" && message.type === "pushPull"));
});

test("changes within a window are delivered together, without those that were reverted", () => {
  const harness = serfHarness([], { coalesceMs: 3000, quietMs: 1000 });
  harness.runFor(1000);
  harness.outputs = [];
  harness.addMembers("b", "c");
  harness.runFor(999);
  assert.deepEqual(harness.outputsOf("members"), []);
  harness.runFor(1);
  assert.deepEqual(
    harness.outputsOf("members").map(({ change, members }) => [change, members.map(({ name }) => name)]),
    [["join", ["b", "c"]]],
  );
  harness.outputs = [];
  harness.receive("x", { type: "dead", node: "b", incarnation: 1, from: "x" });
  harness.receive("b", aliveMessage("b", 2));
  harness.runFor(3000);
  assert.deepEqual(harness.outputsOf("members"), []);
});

test("a join is delivered with the tags that follow it within the window", () => {
  const harness = serfHarness([], { coalesceMs: 3000, quietMs: 1000 });
  harness.fire("quiet");
  harness.outputs = [];
  harness.addMembers("b");
  harness.receive("b", aliveMessage("b", 2, { meta: plainWire.packTags({ role: "web" }) }));
  harness.fire("quiet");
  assert.deepEqual(deliveredChanges(harness), [["join", "b", { role: "web" }]]);
});

test("a member that returns within the window with other tags or another address is delivered", () => {
  const returns = [
    [{ meta: plainWire.packTags({ v: "2" }) }, ["update", "b", { v: "2" }]],
    [{ address: "elsewhere" }, ["join", "elsewhere", {}]],
  ] as const;
  for (const [changes, expected] of returns) {
    const harness = serfHarness(["b"], { coalesceMs: 3000, quietMs: 1000 });
    harness.fire("quiet");
    harness.outputs = [];
    harness.receive("b", { type: "dead", node: "b", incarnation: 1, from: "b" });
    harness.receive("b", aliveMessage("b", 2, changes));
    harness.fire("quiet");
    assert.deepEqual(deliveredChanges(harness), [expected]);
  }
});

test("new tags are gossiped and delivered as an update", () => {
  const harness = serfHarness(["b"]);
  harness.outputs = [];
  harness.request({ type: "setTags", tags: { role: "db" } });
  harness.receive("b", aliveMessage("b", 2, { meta: plainWire.packTags({ role: "web" }) }));
  assert.deepEqual(
    harness.outputsOf("members").map(({ change, members }) => [change, members[0]?.name, members[0]?.tags]),
    [
      ["update", "a", { role: "db" }],
      ["update", "b", { role: "web" }],
    ],
  );
  const long = harness.request({ type: "setTags", tags: { role: "x".repeat(600) } });
  assert.equal(harness.responses.get(long)?.type, "refused");
});

// Events.

test("an event is delivered and gossiped further once", () => {
  const harness = serfHarness(["b"]);
  for (let i = 0; i < 3; i++) receiveUser(harness, event(5, "deploy"));
  assert.equal(harness.outputsOf("userEvent").length, 1);
  assert.equal(harness.node.clockTimes[1], 6);
  harness.fire("gossip");
  assert.ok(userMessages(harness).some((body) => body.type === "userEvent" && body.ltime === 5));
});

test("events with equal times and other names or payloads are different", () => {
  const harness = serfHarness(["b"]);
  receiveUser(harness, event(5, "deploy"));
  receiveUser(harness, event(5, "restart"));
  receiveUser(harness, event(5, "deploy", Uint8Array.of(1)));
  assert.equal(harness.outputsOf("userEvent").length, 3);
});

test("events from before the buffer's times are rejected", () => {
  const harness = serfHarness(["b"], { eventBuffer: 8 });
  receiveUser(harness, event(100, "new"));
  receiveUser(harness, event(92, "old"));
  receiveUser(harness, event(93, "just in time"));
  assert.deepEqual(
    harness.outputsOf("userEvent").map(({ event: { name } }) => name),
    ["new", "just in time"],
  );
});

test("messages with times from LTIME_MAX on are ignored", () => {
  const harness = serfHarness(["b"]);
  receiveUser(harness, event(LTIME_MAX, "evil"));
  receiveUser(harness, { type: "join", ltime: LTIME_MAX, node: "b" });
  receiveUser(harness, { type: "leave", ltime: Number.MAX_SAFE_INTEGER, node: "b", prune: false });
  assert.deepEqual([...harness.node.clockTimes, statuses(harness)["b"]], [1, 1, 1, "alive"]);
});

test("of coalescing events with one name only the latest is delivered", () => {
  const harness = serfHarness(["b"], { userCoalesceMs: 3000, userQuietMs: 1000 });
  receiveUser(harness, event(5, "deploy", Uint8Array.of(1), true));
  receiveUser(harness, event(7, "deploy", Uint8Array.of(2), true));
  receiveUser(harness, event(6, "deploy", Uint8Array.of(3), true));
  receiveUser(harness, event(8, "urgent"));
  assert.deepEqual(
    harness.outputsOf("userEvent").map(({ event: { name } }) => name),
    ["urgent"],
  );
  harness.runFor(1000);
  assert.deepEqual(
    harness.outputsOf("userEvent").map(({ event: { ltime } }) => ltime),
    [8, 7],
  );
});

test("an event is gossiped while join intents fill the packets", () => {
  const harness = serfHarness(["b"]);
  for (let i = 1; i <= 1000; i++) receiveUser(harness, { type: "join", ltime: i, node: `node-${i}` });
  harness.take();
  harness.request({ type: "userEvent", name: "deploy", payload: NOTHING, coalesce: false });
  for (let round = 0; round < 4; round++) harness.fire("gossip");
  const types = userMessages(harness).map(({ type }) => type);
  assert.ok(types.includes("userEvent"));
  assert.ok(types.filter((type) => type === "join").length > 100);
});

test("an event that is too long is refused", () => {
  const harness = serfHarness([]);
  const payload = new Uint8Array(510);
  const id = harness.request({ type: "userEvent", name: "abc", payload, coalesce: false });
  assert.equal(harness.responses.get(id)?.type, "refused");
  const fits = harness.request({ type: "userEvent", name: "ab", payload, coalesce: false });
  assert.deepEqual(harness.responses.get(fits), { type: "sent", ltime: 1 });
});

test("a push/pull advances the clocks, and delivers the events that gossip lost, with or without a snapshot", () => {
  for (const snapshot of [false, true]) {
    const harness = serfHarness(["b"], { snapshot });
    exchange(harness, {
      ltime: 10,
      eventLTime: 20,
      queryLTime: 30,
      events: [{ ltime: 19, events: [{ name: "lost", payload: NOTHING }] }],
    });
    assert.equal(harness.outputsOf("userEvent").length, 1);
    assert.deepEqual(harness.node.clockTimes, [10, 20, 30]);
    receiveUser(harness, event(19, "lost"));
    assert.equal(harness.outputsOf("userEvent").length, 1, "late gossip does not repeat it");
  }
});

test("a node in a small cluster exchanges states with the sender of a packet that adds a member", () => {
  for (const [size, member, expected] of [
    [2, "new", ["pushPull m0"]],
    [32, "new", ["pushPull m0"]],
    [33, "new", []],
    [2, "m0", []],
  ] as const) {
    const harness = serfHarness(Array.from({ length: size - 1 }, (_, i) => `m${i}`));
    harness.receive("m0", aliveMessage(member, 2));
    assert.deepEqual(
      harness.streams().map(({ to, message }) => `${message.type} ${to}`),
      expected,
    );
  }
});

test("a joining node whose name is taken sends one conflict query, with the cluster's Lamport time", () => {
  const harness = serfHarness(["b"]);
  const twin = { ...harness.member("a")!, address: "twin" };
  exchange(harness, { queryLTime: 600 }, [twin]);
  exchange(harness, { queryLTime: 600 }, [twin]);
  harness.fire("gossip");
  assert.deepEqual(
    userMessages(harness).flatMap((message) => (message.type === "query" ? [message.ltime] : [])),
    [600],
  );
});

test("a node whose name is claimed goes on if nobody says who owns it", () => {
  const harness = serfHarness([]);
  harness.receive("twin", aliveMessage("a", 1, { address: "twin" }));
  assert.equal(harness.notesOf("conflict").length, 1);
  harness.runFor(10_000);
  assert.deepEqual(harness.outputsOf("nameTaken"), []);
  // When the claim comes again, the node asks again.
  const [, , before] = harness.node.clockTimes;
  harness.receive("twin", aliveMessage("a", 1, { address: "twin" }));
  assert.equal(harness.node.clockTimes[2], before + 1);
});

test("a join without replay delivers no past events", () => {
  for (const replay of [false, true]) {
    const harness = serfHarness([]);
    harness.request({ type: "join", addresses: ["b"], replay });
    const [asked] = harness.streams();
    assert.ok(asked?.message.type === "pushPull");
    harness.receiveStream("b", {
      type: "pushPull",
      exchange: asked.message.exchange,
      reply: true,
      join: true,
      members: [],
      state: { ...EMPTY_STATE, eventLTime: 6, events: [{ ltime: 5, events: [{ name: "old", payload: NOTHING }] }] },
    });
    assert.equal(harness.outputsOf("userEvent").length, replay ? 1 : 0);
  }
});

test("a push/pull that overtakes a join's reply delivers no past events, and a later one delivers the newer ones", () => {
  const harness = serfHarness([]);
  harness.request({ type: "join", addresses: ["b"], replay: false });
  const [asked] = harness.streams();
  assert.ok(asked?.message.type === "pushPull");
  const events = [5, 6].map((ltime) => ({ ltime, events: [{ name: `at ${ltime}`, payload: NOTHING }] }));
  const state = { ...EMPTY_STATE, eventLTime: 7, events };
  const other = { type: "pushPull", exchange: 9, reply: false, join: false, members: [], state } as const;
  harness.receiveStream("c", other);
  const atJoin = { ...state, eventLTime: 6, events: events.slice(0, 1) };
  harness.receiveStream("b", { ...other, exchange: asked.message.exchange, reply: true, join: true, state: atJoin });
  harness.receiveStream("c", other);
  assert.deepEqual(
    harness.outputsOf("userEvent").map(({ event }) => event.name),
    ["at 6"],
  );
});

/** The state of a cluster that lists `name` as having left, and has had an event. */
const stateWithout = (name: string, ...alsoLeft: readonly string[]): Partial<SerfState> => ({
  ltime: 5,
  statusLTimes: [["b", 1], ...[name, ...alsoLeft].map((each) => [each, 4] as const)],
  left: [name, ...alsoLeft],
  eventLTime: 6,
  events: [{ ltime: 5, events: [{ name: "deploy", payload: NOTHING }] }],
});

test("a seed that has left and returns skips the earlier events, whatever it has done since its start", () => {
  for (const peers of [[], ["seed"]]) {
    const harness = serfHarness(peers);
    const { name } = harness.node;
    harness.request({ type: "userEvent", name: "hello", payload: NOTHING, coalesce: false });
    // It has joined itself, or another seed that has restarted with it.
    exchange(harness, { eventLTime: 2, statusLTimes: [name, ...peers].map((each) => [each, 1]) });
    exchange(harness, stateWithout(name, ...peers));
    assert.deepEqual(
      harness.outputsOf("userEvent").map(({ event }) => event.name),
      ["hello"],
    );
  }
});

test("a member that an operator has made leave while it was cut off catches up on the events", () => {
  const harness = serfHarness(["b"]);
  exchange(harness, { statusLTimes: [["b", 1]] });
  exchange(harness, stateWithout(harness.node.name));
  assert.equal(harness.outputsOf("userEvent").length, 1);
});

// Leaving and rejoining.

test("a leaving node gossips its intent first, then its dead message", () => {
  const harness = serfHarness(["b", "c"]);
  harness.runFor(3000);
  harness.take();
  const id = harness.request({ type: "leave" });
  const sent: string[] = [];
  for (let i = 0; i < 40 && harness.responses.get(id) === undefined; i++) {
    harness.runFor(200);
    for (const part of harness.take()) {
      if (part.type === "user") sent.push(part.body.type);
      if (part.type === "dead") sent.push("dead");
    }
  }
  assert.deepEqual(harness.responses.get(id), { type: "left" });
  assert.ok(sent.lastIndexOf("leave") < sent.indexOf("dead"));
  assert.ok(sent.includes("leave") && sent.includes("dead"));
  assert.equal(statuses(harness)["a"], "left");
});

test("a restarted node rejoins through the members in its snapshot, and its clocks do not go back", () => {
  const harness = serfHarness(["b", "c"], { snapshot: true });
  harness.receive("c", { type: "dead", node: "c", incarnation: 1, from: "c" });
  receiveUser(harness, event(41, "deploy"));
  const config = serfDefaults(lan({ name: "a", wire: plainWire }), { snapshot: true });
  const next = new Serf(config);
  for (const record of harness.records) next.recover(record);
  const again = new Harness<SerfVocabulary, Serf>(next, next.swim);
  assert.equal(next.clockTimes[1], 42);
  again.fire("rejoin");
  assert.deepEqual(
    again.streams().map(({ to }) => to),
    ["b"],
  );
  receiveUser(again, event(41, "deploy"));
  assert.equal(again.outputsOf("userEvent").length, 0, "an event from before the restart is not delivered again");
});

test("a node records its own event's time at once", () => {
  const harness = serfHarness(["b"], { snapshot: true });
  harness.request({ type: "userEvent", name: "deploy", payload: NOTHING, coalesce: false });
  assert.deepEqual(harness.records.at(-1), { type: "eventClock", ltime: harness.node.clockTimes[1] - 1 });
});

test("a restarted node delivers the events that it has missed, and no others", () => {
  const config = serfDefaults(lan({ name: "a", wire: plainWire }), { snapshot: true });
  const serf = new Serf(config);
  serf.recover({ type: "alive", name: "b", address: "b" });
  serf.recover({ type: "eventClock", ltime: 5 });
  const harness = new Harness<SerfVocabulary, Serf>(serf, serf.swim);
  harness.fire("rejoin");
  const [asked] = harness.streams();
  assert.ok(asked?.message.type === "pushPull");
  const events = [5, 6].map((ltime) => ({ ltime, events: [{ name: `event ${ltime}`, payload: NOTHING }] }));
  harness.receiveStream("b", {
    type: "pushPull",
    exchange: asked.message.exchange,
    reply: true,
    join: true,
    members: [],
    state: { ...EMPTY_STATE, eventLTime: 7, events },
  });
  assert.deepEqual(
    harness.outputsOf("userEvent").map(({ event: { name } }) => name),
    ["event 6"],
  );
});

test("a restarted node tries the members of its snapshot in turn until one answers", () => {
  const serf = new Serf(serfDefaults(lan({ name: "a", wire: plainWire }), { snapshot: true }));
  for (const name of ["b", "c"]) serf.recover({ type: "alive", name, address: name });
  const harness = new Harness<SerfVocabulary, Serf>(serf, serf.swim);
  for (let i = 0; i < 4; i++) harness.fire("rejoin");
  assert.deepEqual(
    harness.streams().map(({ to }) => to),
    ["b", "c", "b", "c"],
  );
  harness.addMembers("b");
  harness.fire("rejoin");
  assert.ok(!harness.timers.has("rejoin"));
});

/** A node that has restarted with b and c in its snapshot, and has reached b only. */
function rejoinedThroughB(): SerfHarness {
  const serf = new Serf(serfDefaults(lan({ name: "a", wire: plainWire }), { snapshot: true }));
  for (const name of ["b", "c"]) serf.recover({ type: "alive", name, address: name });
  const harness = new Harness<SerfVocabulary, Serf>(serf, serf.swim);
  harness.addMembers("b");
  harness.fire("rejoin");
  return harness;
}

function reconnects(harness: SerfHarness): readonly string[] {
  harness.sent = [];
  harness.fire("reconnect");
  return harness.streams().map(({ to }) => to);
}

test("a restarted node reconnects to members of its snapshot that its cluster does not list", () => {
  const harness = rejoinedThroughB();
  exchange(harness, { statusLTimes: [["b", 1]] });
  assert.deepEqual([reconnects(harness), reconnects(harness)], [["c"], ["c"]]);
  harness.now += serfDefaults(lan({ name: "a", wire: plainWire })).reconnectTimeoutMs;
  assert.deepEqual(reconnects(harness), []);
  assert.deepEqual(harness.records.at(-1), { type: "notAlive", name: "c" });
});

test("a restarted node does not reconnect to a member that has left meanwhile", () => {
  const harness = rejoinedThroughB();
  exchange(harness, { statusLTimes: [["c", 1]], left: ["c"] });
  assert.deepEqual(reconnects(harness), []);
  assert.deepEqual(harness.records.at(-1), { type: "notAlive", name: "c" });
});

test("a node that left does not rejoin after a restart unless rejoinAfterLeave is set", () => {
  const records = [{ type: "alive", name: "b", address: "b" }, { type: "leave" }] as const;
  for (const rejoinAfterLeave of [false, true]) {
    const config = serfDefaults(lan({ name: "a", wire: plainWire }), { snapshot: true, rejoinAfterLeave });
    const serf = new Serf(config);
    for (const record of records) serf.recover(record);
    assert.equal(new Harness<SerfVocabulary, Serf>(serf, serf.swim).timers.has("rejoin"), rejoinAfterLeave);
  }
});

test("a copy of a node has a state of its own", () => {
  const harness = serfHarness(["b", "c"]);
  const other = copy(harness.node);
  receiveUser(harness, event(5, "deploy"));
  harness.receive("b", { type: "dead", node: "b", incarnation: 1, from: "b" });
  assert.equal(other.clockTimes[1], 1);
  assert.equal(other.memberList().find(({ name }) => name === "b")?.status, "alive");
});
