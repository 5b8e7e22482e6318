/**
 * Tests the rules in protocols/consensus/src/paxos/PROTOCOL.md, and claims from the papers, that can be observed on a
 * single node.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { initialConfiguration } from "../../membership/changes.ts";
import { makeBallot } from "../ballot.ts";
import { checkConfig, multiPaxosDefaults } from "./config.ts";
import { MAJORITIES, reachedByAccepting, sizesAmong } from "./quorums.ts";
import { b1, c2, Harness, run, value } from "./harness.fixture.ts";

test("paxos-M1: a ballot is durable before it is sent", () => {
  const harness = new Harness();
  harness.prepare("b");
  const sent = harness.sent.find(({ message }) => message.type === "prepare")!;
  assert.deepEqual(harness.records.at(-1), { type: "promised", ballot: makeBallot(1, "a") });
  assert.equal(sent.eager, false);
  assert.equal(sent.after, harness.written);
});

test("paxos-M1: the proposer's own promise counts when it is durable", () => {
  const harness = new Harness();
  harness.prepare("b");
  harness.promise("b");
  assert.equal(harness.paxos.role, "candidate");
  harness.sync();
  assert.equal(harness.paxos.role, "leader");
});

test("paxos-M1: the next ballot is above every promise of this node and of those that answered its poll", () => {
  const harness = new Harness({}, undefined, [{ type: "promised", ballot: makeBallot(4, "a") }]);
  harness.fire("election");
  harness.polled("b", harness.lastTo("b", "poll").round, { ballot: makeBallot(7, "c") });
  assert.deepEqual(harness.lastTo("b", "prepare").ballot, makeBallot(8, "a"));
});

test("paxos-M2, P1a: an acceptor accepts a proposal unless it has promised a higher ballot", () => {
  const harness = new Harness();
  harness.asks("c", c2);
  harness.accept(b1, 1, 0, "x");
  assert.deepEqual(harness.held, []);
  assert.deepEqual(harness.lastTo("b", "nack").ballot, c2);
  harness.accept(c2, 1, 0, "y");
  assert.deepEqual(harness.held, ["y"]);
});

test("paxos-M2: promise and acceptance are one record, and sent when it is durable", () => {
  const harness = new Harness();
  harness.asks("b", b1);
  harness.accept(b1, 1, 0, "x", "y");
  const record = { ballot: b1, index: 1, entries: [value("x"), value("y")], commit: 0 };
  assert.deepEqual(harness.records.at(-1), { type: "accepted", ...record });
  const sent = harness.sent.at(-1)!;
  assert.deepEqual(sent.message, { type: "accepted", ballot: b1, index: 2 });
  assert.deepEqual([sent.eager, sent.after], [false, harness.written]);
});

test("paxos-M2, §2.2: an acceptor remembers what it promised and accepted after a restart", () => {
  const harness = new Harness({}, undefined, [
    { type: "accepted", ballot: c2, index: 1, entries: [value("x", 2)], commit: 0 },
  ]);
  harness.asks("b", b1);
  assert.deepEqual(harness.lastTo("b", "nack").ballot, c2);
  harness.asks("b", makeBallot(3, "b"));
  assert.deepEqual(harness.lastTo("b", "promise").runs, [run(c2, 1, "x")]);
});

test("paxos-M3: a promise reports every value accepted from the slot on, with its ballot", () => {
  const harness = new Harness();
  harness.accept(b1, 1, 1, "x", "y");
  harness.asks("c", c2, 2, b1);
  const { runs, commit, last } = harness.lastTo("c", "promise");
  assert.deepEqual([runs, commit, last], [[run(b1, 2, "y")], 1, 2]);
});

test("paxos-M3: a promise in parts counts when it is complete, and each part is sent on request", () => {
  const harness = new Harness();
  harness.prepare("b");
  harness.sync();
  harness.promise("b", [run(b1, 1, "x")], { through: 1, last: 2 });
  assert.equal(harness.paxos.role, "candidate");
  assert.equal(harness.lastTo("b", "prepare").from, 2);
  harness.promise("b", [run(b1, 2, "y")], { from: 2 });
  assert.equal(harness.paxos.role, "leader");
  assert.deepEqual(harness.held, ["x", "y"]);
});

test("paxos-M3: a part is requested again if the one before it was lost", () => {
  const harness = new Harness();
  harness.prepare("b");
  harness.sync();
  harness.promise("b", [run(b1, 2, "y")], { from: 2 });
  assert.equal(harness.paxos.role, "candidate");
  harness.fire("heartbeat");
  assert.equal(harness.lastTo("b", "prepare").from, 1);
});

test("paxos-M3: values that an acceptor knows to be chosen are learned at once", () => {
  const harness = new Harness();
  harness.prepare("b");
  harness.promise("b", [run(b1, 1, "x", "y", "z")], { commit: 2 });
  assert.equal(harness.paxos.commitIndex, 2);
  assert.deepEqual(harness.committed(), ["command@1", "command@1"]);
});

test("paxos-M4, P2c: the value of the highest ballot reported is proposed, in whatever order reports arrive", () => {
  for (const order of [
    ["b", "c"],
    ["c", "b"],
  ] as const) {
    const harness = new Harness({}, { voters: ["a", "b", "c", "d", "e"] });
    harness.prepare("b", "c");
    harness.sync();
    const reports = { b: run(b1, 1, "old"), c: run(c2, 1, "new") };
    for (const peer of order) harness.promise(peer, [reports[peer]]);
    assert.deepEqual(harness.held, ["new"]);
  }
});

test("paxos-M4: the leader's own acceptances count among the reports", () => {
  const harness = new Harness();
  harness.accept(c2, 1, 0, "mine");
  harness.prepare("b");
  harness.sync();
  harness.promise("b", [run(b1, 1, "older")]);
  assert.deepEqual(harness.held, ["mine"]);
});

test("paxos-M4, §3: gaps below the last reported slot are filled with no-ops, then new values follow", () => {
  const harness = new Harness();
  harness.prepare("b");
  harness.sync();
  harness.promise("b", [run(b1, 2, "x")]);
  harness.propose("y");
  assert.deepEqual(harness.held, ["noop", "x", "y"]);
});

test("paxos-M5: a value keeps the round in which it was first proposed", () => {
  const harness = new Harness();
  harness.prepare("b");
  harness.sync();
  harness.promise("b", [run(makeBallot(1, "c"), 1, "x")]);
  harness.propose("y");
  assert.deepEqual(
    harness.lastTo("b", "accept").entries.map(({ term }) => term),
    [harness.paxos.term],
  );
  assert.equal(harness.paxos.log.termAt(1), 1);
});

test("paxos-M6: a value that an accept quorum has accepted in the ballot is chosen; the leader counts once its disk holds it", () => {
  const harness = new Harness({}, { voters: ["a", "b", "c", "d", "e"] });
  harness.elect("b", "c");
  const id = harness.propose("x");
  harness.accepted("b", 1);
  harness.accepted("b", 1);
  harness.accepted("c", 1);
  assert.equal(harness.paxos.commitIndex, 0, "acceptors are counted, not messages");
  harness.sync();
  assert.deepEqual(harness.answers.get(id), { type: "committed", index: 1, term: 1 });
});

test("paxos-M6: an answer in another ballot is not counted", () => {
  const harness = new Harness();
  harness.elect("b");
  harness.propose("x");
  harness.sync();
  harness.receive("b", { type: "accepted", ballot: makeBallot(1, "b"), index: 1 });
  assert.equal(harness.paxos.commitIndex, 0);
});

test("paxos-M6: an acceptor acknowledges the slots before the first gap", () => {
  const harness = new Harness();
  harness.accept(b1, 2, 0, "y");
  assert.equal(harness.lastTo("b", "accepted").index, 0);
  harness.accept(b1, 1, 0, "x");
  assert.equal(harness.lastTo("b", "accepted").index, 2);
});

test("paxos-M7: any prepare quorum meets any accept quorum, for every number of voters", async () => {
  const size = fc.integer({ min: 1, max: 9 });
  await fc.assert(
    fc.property(size, size, size, (count, prepare, accept) => {
      const sizes = sizesAmong(count, { prepare, accept });
      assert.ok(sizes.prepare + sizes.accept > count, "any two have a node in common");
      assert.ok(sizes.prepare <= count && sizes.accept <= count, "the quorum has the configured size");
    }),
  );
});

test("paxos-M7: an index counts as reached once enough voters have reached it", async () => {
  const levels = fc.array(fc.nat(20), { minLength: 1, maxLength: 9 });
  await fc.assert(
    fc.property(levels, fc.integer({ min: 0, max: 9 }), (reached, accept) => {
      const voters = reached.map((_, i) => `n${i}`);
      const wanted = accept === 0 ? MAJORITIES : { prepare: 1, accept };
      const level = (node: string) => reached[Number(node.slice(1))]!;
      const found = reachedByAccepting({ voters, outgoing: [] }, wanted, level);
      const needed = sizesAmong(voters.length, wanted).accept;
      const at = (index: number) => reached.filter((one) => one >= index).length;
      assert.ok(at(found) >= needed && at(found + 1) < needed);
    }),
  );
});

test("paxos-M7: nodes with other quorums are not answered", () => {
  const harness = new Harness();
  const quorums = { prepare: 3, accept: 1 };
  harness.receive("b", { type: "poll", round: 1, quorums });
  harness.receive("b", { type: "prepare", ballot: b1, from: 1, transferredFrom: undefined, quorums });
  assert.deepEqual(harness.sent, []);
  assert.deepEqual(harness.notes.at(-1), { type: "quorumsDiffer", peer: "b" });
});

test("paxos-M8: slot n gets a value once slot n - α is decided", () => {
  const harness = new Harness({ window: 2 });
  harness.elect("b");
  for (const text of ["x", "y", "z"]) harness.propose(text);
  assert.deepEqual(harness.held, ["x", "y"]);
  harness.sync();
  harness.accepted("b", 1);
  assert.deepEqual(harness.held, ["x", "y", "z"]);
});

test("paxos-M8: a value without a slot definitely has no effect when leadership ends", () => {
  const harness = new Harness({ window: 1 });
  harness.elect("b");
  const [inSlot, waiting] = [harness.propose("x"), harness.propose("y")];
  harness.heartbeat(makeBallot(9, "c"));
  const definite = (id: number) => {
    const answer = harness.answers.get(id);
    return answer?.type === "rejected" ? answer.definite : undefined;
  };
  assert.deepEqual([definite(inSlot), definite(waiting)], [false, true]);
});

test("paxos-M9: a follower learns only what it accepted in the leader's ballot", () => {
  const harness = new Harness();
  harness.accept(b1, 1, 0, "x");
  harness.now = 1000;
  harness.heartbeat(c2, 1, 1);
  assert.equal(harness.paxos.commitIndex, 0);
  harness.accept(c2, 1, 1, "y");
  assert.deepEqual([harness.paxos.commitIndex, harness.held], [1, ["y"]]);
});

test("paxos-M9: a missing slot is reported and sent again", () => {
  const follower = new Harness();
  follower.heartbeat(b1, 1, 0, 2);
  assert.equal(follower.lastTo("b", "missing").from, 1);
  const leader = new Harness();
  leader.elect("b");
  leader.propose("x");
  leader.propose("y");
  leader.clear();
  leader.receive("b", { type: "missing", ballot: leader.paxos.promised, round: 2, from: 1 });
  assert.equal(leader.lastTo("b", "accept").index, 1);
});

test("paxos-M10: a leader that learns of a higher ballot steps down, and does not promise that ballot", () => {
  const harness = new Harness();
  harness.elect("b");
  harness.receive("b", { type: "nack", ballot: makeBallot(5, "c") });
  assert.equal(harness.paxos.role, "follower");
  assert.deepEqual(harness.paxos.promised, makeBallot(1, "a"));
});

test("paxos-M11: a node with a leader promises no other node, unless the leader has transferred leadership", () => {
  const harness = new Harness();
  harness.heartbeat(b1);
  harness.clear();
  harness.asks("c", c2);
  assert.deepEqual([harness.paxos.promised, harness.sent], [b1, []]);
  harness.asks("c", c2, 1, makeBallot(1, "a"));
  assert.deepEqual(harness.paxos.promised, b1, "another leader has handed over");
  harness.asks("c", c2, 1, b1);
  assert.deepEqual(harness.paxos.promised, c2);
});

test("paxos-M12: a poll changes nothing, and its answer says whether there is a leader", () => {
  const harness = new Harness();
  harness.heartbeat(b1);
  harness.clear();
  harness.receive("c", { type: "poll", round: 4, quorums: MAJORITIES });
  assert.deepEqual(harness.lastTo("c", "polled"), { type: "polled", round: 4, hasLeader: true, ballot: b1, near: 0 });
  assert.deepEqual(harness.records, []);
});

test("paxos-M12: a candidate prepares no ballot while too many nodes have a leader", () => {
  const harness = new Harness();
  harness.fire("election");
  const { round } = harness.lastTo("b", "poll");
  harness.polled("b", round, { hasLeader: true });
  assert.deepEqual(harness.allTo("b", "prepare"), []);
  harness.polled("c", round - 1);
  assert.deepEqual(harness.allTo("b", "prepare"), [], "answers to an earlier poll do not count");
  harness.polled("c", round);
  assert.equal(harness.allTo("b", "prepare").length, 1);
});

test("paxos-M13: a leader that receives nothing from an accept quorum for an election timeout stops sending", () => {
  const harness = new Harness();
  harness.elect("b");
  harness.fire("quorum");
  harness.fire("quorum");
  assert.equal(harness.paxos.role, "follower");
  assert.ok(!harness.timers.has("heartbeat"));
});

test("paxos-M14, paxos-M15: proposals after a configuration wait until it is chosen and its voters have promised", () => {
  const harness = new Harness({}, { voters: ["a"], learners: ["b", "c"] });
  harness.fire("election");
  harness.sync();
  const caught = (peer: string) => {
    const { promised: ballot } = harness.paxos;
    harness.receive(peer, { type: "heartbeatAck", ballot, round: 1, index: 0, slow: false });
  };
  caught("b");
  caught("c");
  const changes = ["b", "c"].map((node) => ({ type: "promote", node }) as const);
  const id = harness.ask({ type: "reconfigure", changes, basedOn: undefined });
  harness.propose("x");
  assert.deepEqual(harness.held, ["configuration"], "the stop-sign is not chosen");
  harness.sync();
  assert.equal(harness.answers.get(id)?.type, "reconfigured");
  assert.deepEqual(harness.held, ["configuration"], "the new voters have not promised");
  harness.promise("b", [], { from: 2, through: 1, last: 1 });
  assert.deepEqual(harness.held, ["configuration", "x"]);
});

test("paxos-M16: a new leader serves reads once every reported value is chosen", () => {
  const harness = new Harness();
  harness.prepare("b");
  harness.sync();
  harness.promise("b", [run(b1, 1, "x")]);
  const id = harness.ask({ type: "read", level: "linearizable" });
  harness.sync();
  harness.accepted("b", 1);
  assert.equal(harness.answers.get(id), undefined, "a round has to be answered");
  const { round } = harness.lastTo("b", "heartbeat");
  const { promised: ballot } = harness.paxos;
  harness.receive("b", { type: "heartbeatAck", ballot, round, index: 1, slow: false });
  assert.deepEqual(harness.answers.get(id), { type: "readable", index: 1 });
});

test("paxos-M17: a lease begins when its round was sent, and is shorter by the drift of clocks", () => {
  const harness = new Harness({ leaseReads: true });
  harness.elect("b");
  const { promised: ballot } = harness.paxos;
  harness.now = 100;
  harness.receive("b", { type: "heartbeatAck", ballot, round: 1, index: 0, slow: false });
  harness.now = 453;
  assert.equal(harness.answers.get(harness.ask({ type: "read", level: "lease" }))?.type, "readable");
  harness.now = 454;
  assert.equal(harness.answers.get(harness.ask({ type: "read", level: "lease" })), undefined);
});

test("paxos-M17: after a restart a node waits for an election timeout before it promises or polls", () => {
  const harness = new Harness({ leaseReads: true }, undefined, [{ type: "promised", ballot: b1 }]);
  harness.fire("election");
  assert.deepEqual(harness.allTo("b", "poll"), []);
  harness.asks("c", c2);
  assert.deepEqual(harness.sent, []);
  harness.now = 500;
  harness.fire("election");
  assert.equal(harness.allTo("b", "poll").length, 1);
});

test("paxos-M18: leadership is transferred once the successor has accepted everything; it prepares without a poll", () => {
  const harness = new Harness();
  harness.elect("b");
  harness.propose("x");
  harness.ask({ type: "transfer", to: "b" });
  assert.deepEqual(harness.allTo("b", "takeOver"), []);
  harness.accepted("b", 1);
  assert.equal(harness.allTo("b", "takeOver").length, 1);
  const other = new Harness();
  other.heartbeat(b1);
  other.receive("b", { type: "takeOver", ballot: b1 });
  assert.deepEqual(other.lastTo("b", "prepare").transferredFrom, b1);
});

test("paxos-M19: a snapshot keeps what was accepted beyond it", () => {
  const harness = new Harness();
  harness.accept(b1, 3, 0, "z");
  const configuration = initialConfiguration({ voters: ["a", "b", "c"] });
  const meta = { index: 2, term: 1, configuration, configurationIndex: 0, sealed: false };
  harness.ask({ type: "install", meta });
  assert.deepEqual([harness.paxos.commitIndex, harness.paxos.log.ballotAt(3)], [2, b1]);
});

test("paxos-M19: a deposed leader's value for a slot within a snapshot is ignored, and is no divergence", () => {
  const harness = new Harness();
  harness.accept(b1, 1, 0, "x", "y");
  const configuration = initialConfiguration({ voters: ["a", "b", "c"] });
  const meta = { index: 2, term: 1, configuration, configurationIndex: 0, sealed: false };
  harness.ask({ type: "install", meta, senderTerm: 4 });
  harness.accept(c2, 2, 1, "other", "z");
  assert.deepEqual(harness.paxos.log.base, { index: 2, term: 1 });
  assert.deepEqual([harness.paxos.commitIndex, harness.paxos.log.ballotAt(3)], [2, c2]);
});

test("paxos-M19: an acceptor that has compacted the requested slots promises and sends a snapshot", () => {
  const harness = new Harness();
  harness.accept(b1, 1, 2, "x", "y");
  harness.paxos.compact(harness.paxos.snapshotMeta(2), 1, Infinity);
  harness.asks("c", c2, 1, b1);
  assert.deepEqual(harness.lastTo("c", "behind"), { type: "behind", ballot: c2, base: 2 });
  const wanted = { type: "snapshotWanted", to: "c", atLeast: 2, sources: ["a"] };
  assert.deepEqual(harness.outputs.at(-1), wanted);
});

test("paxos-M20: a checkpoint restores the slots after the snapshot with their gaps and ballots", () => {
  const harness = new Harness();
  harness.accept(b1, 1, 2, "v", "w", "x");
  harness.accept(b1, 5, 2, "z");
  harness.now = 1000;
  harness.accept(c2, 4, 2, "y");
  harness.paxos.compact(harness.paxos.snapshotMeta(1), 1, Infinity);
  const meta = harness.paxos.snapshotMeta(2);
  const again = new Harness({}, undefined, harness.paxos.image(meta));
  harness.paxos.compact(meta, 1, Infinity);
  assert.deepEqual(again.paxos.log, harness.paxos.log);
  assert.deepEqual(again.paxos.promised, c2);
  assert.equal(again.paxos.commitIndex, 2);
});

test("paxos-M21: proposals are rejected while too many bytes are undecided, but one is always accepted", () => {
  const harness = new Harness({ uncommittedBytes: 1 });
  harness.elect("b");
  const [first, second] = [harness.propose("x"), harness.propose("y")];
  assert.equal(harness.answers.get(first), undefined);
  const overloaded = { type: "rejected", reason: "overloaded", leader: "a", definite: true };
  assert.deepEqual(harness.answers.get(second), overloaded);
  harness.sync();
  harness.accepted("b", 1);
  assert.equal(harness.answers.get(harness.propose("y")), undefined);
});

test("paxos-M24: after a snapshot of a later round, ballots continue above it", () => {
  const configuration = initialConfiguration({ voters: ["a", "b", "c"] });
  const meta = { index: 9, term: 6, configuration, configurationIndex: 0, sealed: true };
  const harness = new Harness({}, undefined, [{ type: "snapshot", meta }]);
  harness.prepare("b");
  assert.equal(harness.lastTo("b", "prepare").ballot.round, 7);
  harness.sync();
  harness.promise("b", [], { commit: 9 });
  const sealed = harness.answers.get(harness.propose("x"));
  assert.equal(sealed?.type === "rejected" && sealed.reason, "sealed");
});

test("the error for an invalid setting names it", () => {
  const three = { voters: ["a", "b", "c"] };
  checkConfig(multiPaxosDefaults(three));
  checkConfig({ ...multiPaxosDefaults(three), quorums: { prepare: 3, accept: 1 } });
  for (const [wrong, message] of [
    [{ window: 0 }, /paxos\.window is 0/],
    [{ electionMs: 1 }, /paxos\.electionMs/],
    [{ quorums: { prepare: 2, accept: 1 } }, /2 \+ 1 must exceed the number of voters, 3/],
    [{ quorums: { prepare: 4, accept: 1 } }, /quorums\.prepare is 4/],
    [{ quorums: { prepare: 3, accept: 0 } }, /quorums\.accept is 0/],
  ] as const) {
    assert.throws(() => checkConfig({ ...multiPaxosDefaults(three), ...wrong }), message);
  }
});
