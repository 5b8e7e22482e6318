/** Elections: one test for each sentence of the paper and each rule raft-R1 to raft-R10. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Index, Term } from "../log/entry.ts";
import type { RequestVote } from "./messages.ts";
import type { PersistentState } from "./persistent-state.ts";
import { command, five, Harness, three } from "./harness.fixture.ts";

function ask(term: Term, lastIndex: Index, lastTerm: Term, more: Partial<RequestVote> = {}) {
  const plain = { pre: false, transfer: false, round: 1 };
  return { type: "requestVote", term, lastIndex, lastTerm, ...plain, ...more } as const;
}

function heartbeat(term: Term, round: number = 1, commit: Index = 0) {
  return { type: "heartbeat", term, round, commit } as const;
}

test("raft-R1: term and vote are one record, written before the vote is sent", () => {
  const harness = new Harness();
  harness.receive("b", ask(3, 0, 0));
  assert.deepEqual(harness.records.at(-1), { type: "state", term: 3, votedFor: "b" });
  const vote = harness.sent.at(-1)!;
  assert.equal(vote.message.type, "vote");
  assert.equal(vote.eager, false);
  assert.equal(vote.after, harness.written);
});

test("raft-R1: a restart does not change the vote", () => {
  const harness = new Harness();
  harness.raft.recover({ type: "state", term: 3, votedFor: "b" });
  harness.receive("c", ask(3, 0, 0));
  assert.equal(harness.lastTo("c", "vote").granted, false);
  harness.receive("b", ask(3, 0, 0));
  assert.equal(harness.lastTo("b", "vote").granted, true, "and granted again to the same candidate");
});

test("raft-R2, §5.2: each server votes for at most one candidate in a term, first come, first served", () => {
  const harness = new Harness([], five);
  harness.receive("b", ask(1, 0, 0));
  harness.receive("c", ask(1, 9, 1));
  assert.equal(harness.lastTo("b", "vote").granted, true);
  assert.equal(harness.lastTo("c", "vote").granted, false);
  harness.receive("c", ask(2, 9, 1));
  assert.equal(harness.lastTo("c", "vote").granted, true, "a later term is a new vote");
});

for (const [lastTerm, lastIndex, granted] of [
  [2, 2, false],
  [2, 3, true],
  [2, 4, true],
  [1, 9, false],
  [3, 1, true],
] as const) {
  test(`raft-R3, §5.4.1: against ${lastIndex}@${lastTerm}, a log that ends in 3@2 ${granted ? "votes" : "does not vote"}`, () => {
    const harness = new Harness([1, 2, 2]);
    harness.receive("b", ask(4, lastIndex, lastTerm));
    assert.equal(harness.lastTo("b", "vote").granted, granted);
    harness.receive("c", ask(5, lastIndex, lastTerm, { pre: true }));
    assert.equal(harness.lastTo("c", "vote").granted, granted, "and a pre-vote the same");
  });
}

test("raft-R3, §5.1: a request of an earlier term is rejected, and the answer contains the current one", () => {
  const harness = new Harness([1, 3]);
  harness.receive("b", ask(2, 9, 2));
  assert.deepEqual(harness.lastTo("b", "vote"), { type: "vote", term: 3, pre: false, granted: false, round: 1 });
});

test("raft-R4: a candidate's own vote counts once it is on the disk", () => {
  const harness = new Harness();
  harness.fire("election");
  harness.vote("b", { term: 1, pre: true, round: 1 });
  harness.vote("b", { term: 1, pre: false, round: 2 });
  assert.equal(harness.raft.role, "candidate");
  harness.sync(harness.written - 1);
  assert.equal(harness.raft.role, "candidate");
  harness.sync();
  assert.equal(harness.raft.role, "leader");
});

test("raft-R4: a request for votes waits until the log that it describes is durable", () => {
  const harness = new Harness([1]);
  harness.elect("b");
  harness.propose("x");
  harness.fire("quorum");
  harness.fire("quorum");
  harness.clear();
  harness.fire("election");
  const question = harness.sent.find(({ message }) => message.type === "requestVote")!;
  assert.equal(question.eager, false);
  assert.equal(question.after, harness.written);
});

test("raft-R5, dissertation §4.2.3: soon after a heartbeat, a node ignores candidates and their term", () => {
  const harness = new Harness([1]);
  harness.receive("b", heartbeat(1));
  harness.clear();
  harness.now = 499;
  harness.receive("c", ask(7, 9, 6));
  assert.equal(harness.raft.term, 1);
  assert.deepEqual(harness.sent, []);
  harness.now = 500;
  harness.receive("c", ask(7, 9, 6));
  assert.equal(harness.lastTo("c", "vote").granted, true);
});

test("raft-R5: a leader ignores candidates, too", () => {
  const harness = new Harness([1]);
  harness.elect("b");
  harness.clear();
  harness.now = 10_000;
  harness.receive("c", ask(9, 9, 8));
  assert.equal(harness.raft.role, "leader");
  assert.deepEqual(harness.sent, []);
});

test("raft-R5, dissertation §3.10: an election for a transfer is not ignored", () => {
  const harness = new Harness([1]);
  harness.receive("b", heartbeat(1));
  harness.receive("c", ask(2, 1, 1, { transfer: true }));
  assert.equal(harness.lastTo("c", "vote").granted, true);
});

test("raft-R6, dissertation §9.6: a pre-vote changes no term, vote or timer and writes no record", () => {
  const harness = new Harness([1]);
  harness.clear();
  harness.timers.clear();
  harness.receive("b", ask(2, 1, 1, { pre: true }));
  assert.equal(harness.lastTo("b", "vote").granted, true);
  assert.equal(harness.raft.term, 1);
  assert.deepEqual(harness.records, []);
  assert.equal(harness.timers.size, 0);
  harness.receive("c", ask(2, 1, 1, { pre: true }));
  assert.equal(harness.lastTo("c", "vote").granted, true, "it binds to no candidate");
});

test("raft-R6: a granted pre-vote carries the term of the request, a refused one that of the voter", () => {
  const harness = new Harness([1, 3]);
  harness.receive("b", ask(4, 9, 3, { pre: true }));
  assert.equal(harness.lastTo("b", "vote").term, 4);
  harness.receive("b", ask(4, 1, 1, { pre: true }));
  assert.equal(harness.lastTo("b", "vote").term, 3);
});

test("raft-R6: of two nodes with overlapping pre-votes, the one with the lower name campaigns", () => {
  for (const [other, term] of [
    ["b", 1],
    ["A", 0],
  ] as const) {
    const harness = new Harness([], { voters: ["a", other, "c"] });
    harness.fire("election");
    harness.receive(other, ask(1, 0, 0, { pre: true }));
    assert.equal(harness.lastTo(other, "vote").granted, true);
    harness.vote(other, { term: 1, pre: true, round: 1 });
    assert.equal(harness.raft.term, term);
  }
});

test("raft-R6: a candidate adopts the later term of a refusal", () => {
  const harness = new Harness([1]);
  harness.fire("election");
  harness.receive("b", { type: "vote", term: 5, pre: true, granted: false, round: 1 });
  assert.equal(harness.raft.term, 5);
  assert.equal(harness.raft.role, "follower");
});

test("raft-R6: a candidate keeps its term until it wins the pre-vote", () => {
  const harness = new Harness([1]);
  for (let i = 0; i < 5; i++) harness.fire("election");
  assert.equal(harness.raft.term, 1);
  assert.deepEqual(harness.records, []);
});

test("raft-R6: answers of another round, phase or term do not count", () => {
  const harness = new Harness([], five);
  harness.fire("election");
  harness.fire("election");
  harness.vote("b", { term: 1, pre: true, round: 1 });
  harness.vote("c", { term: 1, pre: true, round: 1 });
  assert.equal(harness.raft.term, 0, "not those of an earlier round");
  harness.vote("b", { term: 1, pre: true, round: 2 });
  harness.vote("c", { term: 1, pre: true, round: 2 });
  assert.equal(harness.raft.term, 1);
  harness.sync();
  harness.vote("b", { term: 1, pre: true, round: 3 });
  harness.vote("c", { term: 1, pre: true, round: 3 });
  assert.equal(harness.raft.role, "candidate", "not pre-votes for a vote");
});

test("§5.2: a voter counts once", () => {
  const harness = new Harness([], five);
  harness.fire("election");
  for (let i = 0; i < 5; i++) harness.vote("b", { term: 1, pre: true, round: 1 });
  assert.equal(harness.raft.term, 0);
});

test("raft-R7: a granted vote restarts the election timer, a refused one does not", () => {
  const harness = new Harness([1, 2]);
  harness.timers.clear();
  harness.receive("b", ask(3, 1, 1));
  assert.equal(harness.timers.has("election"), false, "nor by the later term of a candidate");
  harness.receive("c", ask(3, 2, 2));
  assert.deepEqual(harness.timers.get("election"), [500, 500]);
});

test("raft-R7, §5.2: messages of a leader restart the election timer", () => {
  const harness = new Harness([1]);
  for (const message of [
    heartbeat(1),
    { type: "append", term: 1, prevIndex: 9, prevTerm: 1, commit: 0, entries: [] } as const,
  ]) {
    harness.timers.clear();
    harness.receive("b", message);
    assert.deepEqual(harness.timers.get("election"), [500, 500]);
  }
  harness.timers.clear();
  harness.receive("c", heartbeat(0));
  assert.equal(harness.timers.has("election"), false, "a leader of an earlier term is none");
});

test("raft-R8: a learner votes and never campaigns", () => {
  const harness = new Harness([], { voters: ["b", "c"], outgoing: [], learners: ["a"] });
  assert.equal(harness.raft.role, "learner");
  harness.fire("election");
  assert.equal(harness.raft.role, "learner");
  harness.receive("b", { type: "timeoutNow", term: 0, lastIndex: 0 });
  assert.equal(harness.raft.term, 0);
  harness.receive("b", ask(1, 0, 0));
  assert.equal(harness.lastTo("b", "vote").granted, true);
});

test("raft-R8: the vote of a learner does not count", () => {
  const harness = new Harness([], { voters: ["a", "b", "c"], outgoing: [], learners: ["d", "e"] });
  harness.fire("election");
  harness.vote("d", { term: 1, pre: true, round: 1 });
  harness.vote("e", { term: 1, pre: true, round: 1 });
  assert.equal(harness.raft.term, 0);
});

test("raft-R9, §8: a leader begins with a no-op of its term", () => {
  const harness = new Harness([1, 1]);
  harness.elect("b");
  assert.deepEqual(harness.terms, [1, 1, 2]);
  assert.equal(harness.raft.log.at(3).kind, "noop");
});

test("§5.2: a new leader sends heartbeats at once", () => {
  const harness = new Harness([1]);
  harness.elect("b");
  assert.equal(harness.lastTo("c", "heartbeat").term, 2);
});

test("§5.2: a candidate follows the leader of its term", () => {
  const harness = new Harness([1]);
  harness.fire("election");
  harness.vote("b", { term: 2, pre: true, round: 1 });
  harness.receive("c", heartbeat(2));
  assert.equal(harness.raft.role, "follower");
  assert.equal(harness.raft.leader, "c");
  assert.equal(harness.raft.term, 2);
});

test("§5.2: a candidate does not follow a leader of an earlier term", () => {
  const harness = new Harness([1]);
  harness.fire("election");
  harness.vote("b", { term: 2, pre: true, round: 1 });
  harness.receive("c", heartbeat(1));
  assert.equal(harness.raft.role, "candidate");
});

for (const message of [
  { type: "appended", term: 9, index: 1 },
  { type: "refused", term: 9, prevIndex: 1, hintIndex: 0, hintTerm: 0 },
  { type: "heartbeatAck", term: 9, round: 0, slow: false },
  { type: "heartbeat", term: 9, round: 1, commit: 0 },
  { type: "append", term: 9, prevIndex: 0, prevTerm: 0, commit: 0, entries: [] },
  { type: "vote", term: 9, pre: true, granted: false, round: 1 },
] as const) {
  test(`raft-R10, §5.1: a leader that learns of a later term from "${message.type}" steps down`, () => {
    const harness = new Harness([1]);
    harness.elect("b");
    harness.receive("b", message);
    assert.equal(harness.raft.role, "follower");
    assert.equal(harness.raft.term, 9);
    assert.deepEqual(harness.records.at(-1), { type: "state", term: 9, votedFor: undefined });
  });
}

test("raft-R10: a pre-vote for a later term does not depose a leader, and neither does a granted one", () => {
  const harness = new Harness([1]);
  harness.elect("b");
  harness.receive("c", ask(9, 9, 8, { pre: true }));
  harness.vote("c", { term: 9, pre: true, round: 1 });
  assert.equal(harness.raft.role, "leader");
});

test("raft-R10: a leader without answers of a quorum for an election timeout steps down and sends nothing", () => {
  const harness = new Harness([1], five);
  harness.elect("b", "c");
  harness.fire("quorum");
  harness.acknowledge("b", 1);
  harness.fire("quorum");
  assert.equal(harness.raft.role, "follower", "one of four others is not enough");
  assert.equal(harness.raft.term, 2, "in the same term");
  assert.equal(harness.timers.has("heartbeat"), false);
  harness.clear();
  harness.receive("b", ask(2, 9, 2));
  assert.equal(harness.lastTo("b", "vote").granted, false, "in which it has voted");
});

test("raft-R10: a leader with the answers of a quorum continues", () => {
  const harness = new Harness([1], five);
  harness.elect("b", "c");
  for (let i = 0; i < 5; i++) {
    harness.fire("quorum");
    harness.acknowledge("b", 1);
    harness.receive("c", { type: "heartbeatAck", term: 2, round: 1, slow: false });
  }
  assert.equal(harness.raft.role, "leader");
});

test("§6: under a joint configuration a vote needs both majorities", () => {
  const joint = { voters: ["a", "b", "c"], outgoing: ["c", "d", "e"], learners: [] };
  const harness = new Harness([], joint);
  harness.fire("election");
  harness.vote("b", { term: 1, pre: true, round: 1 });
  harness.vote("c", { term: 1, pre: true, round: 1 });
  assert.equal(harness.raft.term, 0);
  harness.vote("e", { term: 1, pre: true, round: 1 });
  assert.equal(harness.raft.term, 1);
});

test("a single node elects itself", () => {
  const harness = new Harness([1], { voters: ["a"], outgoing: [], learners: [] });
  assert.deepEqual(harness.timers.get("election"), [0, 0]);
  harness.fire("election");
  harness.sync();
  harness.sync();
  assert.equal(harness.raft.role, "leader");
  assert.deepEqual(harness.committed(), ["command@1", "noop@2"]);
});

test("a follower asks for pre-votes soon after a hint that the leader is unreachable", () => {
  const harness = new Harness([1]);
  harness.receive("b", heartbeat(1));
  harness.raft.onUnreachable(harness, "c");
  assert.equal(harness.raft.leader, "b", "another peer is not the leader");
  harness.raft.onUnreachable(harness, "b");
  assert.equal(harness.raft.leader, undefined);
  assert.deepEqual(harness.timers.get("election"), [0, 100]);
  assert.equal(harness.raft.term, 1);
});

test("raft-I1: a second vote in a term is an error", () => {
  const harness = new Harness();
  harness.receive("b", ask(1, 0, 0));
  // No sequence of messages causes a second vote, so the test calls `voteFor` directly.
  const { persistent } = harness.raft as unknown as { persistent: PersistentState };
  assert.throws(() => persistent.voteFor("c"), /raft-I1/);
});

test("raft-I3: a second leader in a term is an error", () => {
  const harness = new Harness([1]);
  harness.elect("b");
  assert.throws(() => harness.receive("c", heartbeat(2)), /raft-I3/);
});

test("recovered entries replace those from their index on", () => {
  const harness = new Harness([1, 1, 1]);
  harness.raft.recover({ type: "entries", index: 2, entries: [command("y", 2)] });
  assert.deepEqual(harness.terms, [1, 2]);
  assert.throws(() => harness.raft.recover({ type: "entries", index: 4, entries: [command("z", 2)] }), /no holes/);
  assert.deepEqual(harness.raft.configuration, three);
});
