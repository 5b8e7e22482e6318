/** Candidates that are far behind (paxos-M25). */

import assert from "node:assert/strict";
import { test } from "node:test";

import { MAJORITIES } from "./quorums.ts";
import { b1, c2, Harness, value } from "./harness.fixture.ts";

test("paxos-M25: a poll's answer shows which candidates are at most one message behind", () => {
  const harness = new Harness({ appendBytes: 40 });
  harness.accept(b1, 1, 3, "v", "w", "x", "y");
  harness.receive("c", { type: "poll", round: 1, quorums: MAJORITIES });
  const { near } = harness.lastTo("c", "polled");
  assert.equal(near, 1);
  const reportedFrom = (from: number): number => harness.paxos.log.runs(from, 40).through;
  assert.deepEqual([reportedFrom(near + 1), reportedFrom(near)], [3, 2], "one slot more does not fit");
});

test("paxos-M25: a candidate far behind defers to others a few times, and then leads", () => {
  const harness = new Harness();
  const attempts = (): number => harness.allTo("b", "prepare").length;
  const poll = (near: number): void => {
    harness.fire("election");
    harness.polled("b", harness.lastTo("b", "poll").round, { near });
  };
  for (let i = 0; i < 4; i++) poll(1);
  assert.equal(attempts(), 0);
  poll(1);
  assert.equal(attempts(), 1);
  // Once the node has followed a leader, it again lets more up-to-date candidates go first.
  harness.heartbeat(b1);
  harness.heartbeat(c2);
  harness.now = 1000;
  poll(1);
  assert.equal(attempts(), 1);
});

test("paxos-M25: a candidate does not defer to nodes that are slightly ahead or cannot lead", () => {
  const near = new Harness({}, undefined, [
    { type: "accepted", ballot: b1, index: 1, entries: [value("x")], commit: 1 },
  ]);
  near.fire("election");
  near.polled("b", near.lastTo("b", "poll").round, { near: 1 });
  assert.equal(near.allTo("b", "prepare").length, 1);
  const b = { node: "b", priority: 0, address: "" };
  const harness = new Harness({}, { voters: ["a", "b", "c"], traits: [b] });
  harness.fire("election");
  harness.polled("b", harness.lastTo("b", "poll").round, { near: 9 });
  assert.equal(harness.allTo("b", "prepare").length, 1);
});
