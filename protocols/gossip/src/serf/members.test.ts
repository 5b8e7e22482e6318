/** Tests how push/pulls carry the times of join and leave intents (gossip-G44), and how members are removed. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { MemberRecord } from "../swim/member.ts";
import { aliveMessage, receiveUser, serfHarness, type SerfHarness, userMessages } from "../harness.fixture.ts";
import type { LTime, MemberStatus, SerfState } from "./messages.ts";

function status(harness: SerfHarness, name: string): MemberStatus | undefined {
  return harness.node.memberList().find((member) => member.name === name)?.status;
}

/** Sends a push/pull to the node. Returns the state in its reply. */
function exchange(
  harness: SerfHarness,
  statusLTimes: { readonly [name: string]: LTime },
  left: readonly string[] = [],
  members: readonly MemberRecord[] = [],
): SerfState {
  harness.receiveStream("x", {
    type: "pushPull",
    exchange: 1,
    reply: false,
    join: false,
    members,
    state: {
      ltime: 1 + Math.max(0, ...Object.values(statusLTimes)),
      statusLTimes: Object.entries(statusLTimes),
      left,
      eventLTime: 1,
      events: [],
      queryLTime: 1,
    },
  });
  const reply = harness.streams().find(({ to }) => to === "x");
  assert.ok(reply?.message.type === "pushPull" && reply.message.state !== undefined);
  return reply.message.state;
}

/** Returns the Lamport time that the node reports in a push/pull for the last join or leave of `name`. */
const sentLTime = (harness: SerfHarness, name: string): LTime | undefined =>
  new Map(exchange(harness, {}).statusLTimes).get(name);

const dead = (node: string, from: string) => ({ type: "dead", node, incarnation: 1, from }) as const;

/** Creates a node that has received b's announcement that it is leaving, with Lamport time 5. */
function harnessAfterLeave(): SerfHarness {
  const harness = serfHarness(["b", "c"]);
  receiveUser(harness, { type: "leave", ltime: 5, node: "b", prune: false });
  harness.receive("b", dead("b", "b"));
  assert.equal(status(harness, "b"), "left");
  return harness;
}

test("a push/pull contains the time of a leave minus one, as receivers add one", () => {
  const harness = serfHarness(["b", "c"]);
  receiveUser(harness, { type: "join", ltime: 3, node: "b" });
  assert.equal(sentLTime(harness, "b"), 3);
  receiveUser(harness, { type: "leave", ltime: 5, node: "b", prune: false });
  assert.equal(sentLTime(harness, "b"), 4, "with the time itself, a node that missed the leave would ignore it later");
  harness.receive("b", dead("b", "b"));
  assert.equal(sentLTime(harness, "b"), 4);
  harness.receive("c", dead("c", "c"));
  assert.equal(sentLTime(harness, "c"), 0, "a leave without an intent is later than the last intent");
});

test("a join intent that arrives before its member is alive does not change the time of the leave", () => {
  const harness = harnessAfterLeave();
  receiveUser(harness, { type: "join", ltime: 7, node: "b" });
  assert.equal(status(harness, "b"), "left");
  // The time reported for b's leave must not grow to that of its later join. Otherwise a node that knows b as alive
  // since time 7 would take the leave for a newer one.
  assert.equal(sentLTime(harness, "b"), 4);
  harness.receive("b", aliveMessage("b", 2));
  assert.equal(status(harness, "b"), "alive");
  assert.equal(sentLTime(harness, "b"), 7);
});

test("push/pulls do not increase the time of a leave, so that later intents count", () => {
  const harness = harnessAfterLeave();
  for (let times = 0; times < 5; times++) exchange(harness, { b: sentLTime(harness, "b")! }, ["b"]);
  assert.equal(sentLTime(harness, "b"), 4);
  // In a push/pull, the receiver adds one to a leave's time. HashiCorp's agents pass that higher time on, so among them
  // it grows with each exchange.
  exchange(harness, { b: 8 }, ["b"]);
  receiveUser(harness, { type: "leave", ltime: 6, node: "b", prune: true });
  assert.equal(status(harness, "b"), undefined);
});

test("a member that rejoined stays alive when a node that missed it sends the leave", () => {
  const harness = harnessAfterLeave();
  harness.receive("b", aliveMessage("b", 2));
  receiveUser(harness, { type: "join", ltime: 7, node: "b" });
  const before = { ...aliveMessage("b"), name: "b", state: "left" } as const;
  // The sender has received the join intent, but no alive message.
  exchange(harness, { b: 7 }, ["b"], [before]);
  assert.equal(status(harness, "b"), "alive");
  exchange(harness, { b: 9 }, ["b"], [before]);
  assert.equal(status(harness, "b"), "alive");
});

test("an unknown member that is listed as left is alive once it joins", () => {
  const harness = serfHarness(["b"]);
  exchange(harness, { d: 9 }, ["d"]);
  harness.addMembers("d");
  assert.equal(status(harness, "d"), "alive");
});

test("a push/pull can turn a failed member into one that left", () => {
  const harness = serfHarness(["b", "c"]);
  for (const node of ["b", "c"]) harness.receive("x", dead(node, "x"));
  receiveUser(harness, { type: "join", ltime: 6, node: "c" });
  exchange(harness, { b: 5, c: 5 }, ["b", "c"]);
  assert.equal(status(harness, "b"), "left");
  assert.equal(status(harness, "c"), "failed", "a later join intent counts");
  assert.equal(sentLTime(harness, "b"), 5);
});

test("a node that lists a member as failed since its leave receives the leave with a later time", () => {
  const harness = harnessAfterLeave();
  exchange(harness, { b: 7 });
  assert.equal(sentLTime(harness, "b"), 7, "the receiver adds one");
});

test("the return of a member is later than a leave at a time that the node has chosen", () => {
  const raised = harnessAfterLeave();
  exchange(raised, { b: 7 });
  // An obsolete dead message arrives after the join intent.
  const inferred = serfHarness(["b", "c"]);
  receiveUser(inferred, { type: "join", ltime: 7, node: "b" });
  inferred.receive("c", dead("b", "b"));
  for (const harness of [raised, inferred]) {
    assert.equal(sentLTime(harness, "b"), 7, "a leave at time 8");
    harness.receive("b", aliveMessage("b", 2));
    assert.equal(sentLTime(harness, "b"), 9);
    harness.receive("b", { ...dead("b", "b"), incarnation: 2 });
    assert.equal(sentLTime(harness, "b"), 9, "a leave at time 10");
  }
});

test("a node announces its join if a push/pull has a later intent about it", () => {
  for (const left of [[], ["a"]]) {
    const harness = serfHarness(["b"]);
    harness.runFor(5000);
    harness.take();
    exchange(harness, { a: 9 }, left);
    assert.equal(status(harness, "a"), "alive");
    harness.fire("gossip");
    const joins = userMessages(harness).filter((body) => body.type === "join");
    assert.ok(joins.length > 0);
    // The node must announce its join with a later time than the leave that it refutes. The push/pull says 9, and a
    // receiver adds one to a leave's time, so that leave has the time 10.
    for (const join of joins) assert.ok(join.ltime >= 10 + left.length);
    harness.runFor(5000);
    harness.take();
    exchange(harness, { a: joins[0]!.ltime });
    harness.runFor(5000);
    assert.deepEqual(userMessages(harness), [], "its own intent is not new");
  }
});

test("the intent that removed a member is ignored when it arrives again", () => {
  const harness = harnessAfterLeave();
  harness.runFor(5000);
  const prune = { type: "leave", ltime: 6, node: "b", prune: true } as const;
  receiveUser(harness, prune);
  assert.equal(status(harness, "b"), undefined);
  harness.runFor(5000);
  assert.ok(userMessages(harness).some((body) => body.type === "leave" && body.prune));
  receiveUser(harness, prune);
  harness.runFor(5000);
  assert.deepEqual(userMessages(harness), []);
  harness.receive("b", aliveMessage("b", 2));
  assert.equal(status(harness, "b"), "alive", "and does not affect the member when it rejoins");
});

test("the removal of a member can be repeated for nodes that still list it", () => {
  const harness = harnessAfterLeave();
  const times = [1, 2].map(() => {
    const id = harness.request({ type: "forceLeave", node: "b", prune: true });
    assert.deepEqual(harness.responses.get(id), { type: "done" });
    assert.equal(status(harness, "b"), undefined);
    harness.take();
    harness.fire("gossip");
    const intent = userMessages(harness).find((body) => body.type === "leave");
    assert.ok(intent?.type === "leave" && intent.node === "b" && intent.prune);
    return intent.ltime;
  });
  assert.ok(times[1]! > times[0]!, "with a later time");
});

test("a join intent revokes the removal of a member", () => {
  const harness = serfHarness(["b"]);
  receiveUser(harness, { type: "leave", ltime: 5, node: "b", prune: true });
  receiveUser(harness, { type: "join", ltime: 6, node: "b" });
  harness.receive("x", dead("b", "x"));
  assert.equal(status(harness, "b"), "failed");
});
