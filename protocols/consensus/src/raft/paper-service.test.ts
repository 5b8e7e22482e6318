/**
 * Snapshots, transfer of leadership and reads: one test for each sentence of the paper and each rule raft-R21 to
 * raft-R24 and raft-R31 to raft-R33.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { encode } from "@quorate/kernel";

import { configurationCodec, type Index, type SnapshotMeta, type Term } from "../log/entry.ts";
import { checkSettings, leaderDefaults } from "../leader/settings.ts";
import { initialConfiguration } from "../membership/changes.ts";
import { Harness, three } from "./harness.fixture.ts";

function meta(index: Index, term: Term): SnapshotMeta {
  return { index, term, configuration: three, configurationIndex: 0, sealed: false };
}

function heartbeatAck(term: Term, round: number) {
  return { type: "heartbeatAck", term, round, slow: false } as const;
}

/** A leader of term 2 with the log [1 2], committed. */
function leader(leaseReads: boolean = false): Harness {
  const harness = new Harness([1], three, { leaseReads });
  // With lease reads, a node that has just started does not campaign, because an earlier leader's lease may still be
  // valid. Skip that time.
  harness.now = 500;
  harness.elect("b");
  harness.acknowledge("b", 2);
  harness.clear();
  return harness;
}

test("raft-R21: a snapshot names its last entry and the configuration at that entry", () => {
  const harness = leader();
  assert.deepEqual(harness.raft.snapshotMeta(2), meta(2, 2));
  assert.throws(() => harness.raft.snapshotMeta(3), /committed/);
});

test("raft-R22: a log without the snapshot's last entry is replaced", () => {
  const harness = new Harness([1, 1, 1]);
  harness.ask({ type: "install", meta: meta(2, 2) });
  assert.deepEqual(harness.raft.log.base, { index: 2, term: 2 });
  assert.equal(harness.raft.lastIndex, 2);
  assert.equal(harness.raft.commitIndex, 2);
  assert.deepEqual(harness.records.at(-1), { type: "snapshot", meta: meta(2, 2) });
});

test("raft-R22: a log with the snapshot's last entry keeps the entries after it", () => {
  const harness = new Harness([1, 1, 1]);
  harness.ask({ type: "install", meta: meta(2, 1) });
  assert.deepEqual(harness.terms, [1, 1, 1]);
  assert.equal(harness.raft.commitIndex, 2);
});

test("raft-R22: a snapshot replaces an uncommitted configuration, also one with the same index", () => {
  const harness = new Harness([1]);
  const [voters, index] = [["a", "b", "c", "d"], 2];
  const configuration = initialConfiguration({ voters });
  const data = encode(configurationCodec, configuration);
  const entries = [{ term: 1, kind: "configuration", data }] as const;
  harness.receive("b", { type: "append", term: 1, prevIndex: 1, prevTerm: 1, entries, commit: 1 });
  const next = initialConfiguration({ voters: ["a", "b", "c", "e"] });
  const snapshot = { ...meta(3, 2), configuration: next, configurationIndex: index };
  harness.ask({ type: "install", meta: snapshot });
  const output = { type: "configuration", index, configuration: next, committed: true };
  assert.deepEqual(
    harness.outputs.findLast(({ type }) => type === "configuration"),
    output,
  );
});

test("raft-R23, figure 8: after a snapshot, a follower rejects the leaders before its sender's term", () => {
  const harness = new Harness([1]);
  harness.receive("b", { type: "heartbeat", term: 3, round: 1, commit: 0 });
  harness.clear();
  harness.ask({ type: "install", meta: meta(2, 2), senderTerm: 4 });
  assert.deepEqual(harness.records, [
    { type: "state", term: 4, votedFor: undefined },
    { type: "snapshot", meta: meta(2, 2) },
  ]);
  harness.receive("b", { type: "append", term: 3, prevIndex: 2, prevTerm: 3, entries: [], commit: 1 });
  assert.equal(harness.lastTo("b", "heartbeatAck").term, 4);
});

test("raft-R22: a snapshot before the commit index is refused, and so is one for a leader", () => {
  const harness = leader();
  const id = harness.ask({ type: "install", meta: meta(9, 9) });
  const answer = harness.answers.get(id)!;
  assert.equal(answer.type === "rejected" && answer.reason, "stale");
  const follower = new Harness([1, 1]);
  follower.receive("b", { type: "heartbeat", term: 1, round: 1, commit: 2 });
  const again = follower.ask({ type: "install", meta: meta(2, 1) });
  assert.equal(follower.answers.get(again)!.type, "rejected");
});

test("raft-R22: recovery of a snapshot's record gives the same log", () => {
  const harness = new Harness([1, 1, 1]);
  harness.raft.recover({ type: "snapshot", meta: meta(5, 3) });
  assert.deepEqual(harness.raft.log.base, { index: 5, term: 3 });
  assert.equal(harness.raft.commitIndex, 5);
});

test("raft-R24, raft-I7: only committed entries are compacted", () => {
  const harness = leader();
  harness.propose("x");
  assert.throws(() => harness.raft.compact(meta(3, 2), 1, Infinity), /only committed entries/);
});

test("raft-R24: compaction keeps some bytes of the log, and the entries after a snapshot in transfer", () => {
  const harness = leader();
  for (const text of ["x", "y", "z"]) harness.propose(text);
  harness.sync();
  harness.acknowledge("b", 5);
  harness.raft.compact(harness.raft.snapshotMeta(5), 40, Infinity);
  assert.equal(harness.raft.log.base.index, 3);
  const other = leader();
  for (const text of ["x", "y", "z"]) other.propose(text);
  other.sync();
  other.acknowledge("b", 5);
  other.raft.compact(other.raft.snapshotMeta(5), 1, 3);
  assert.equal(other.raft.log.base.index, 3);
  // The leader keeps at most 256 MiB of log for a slow snapshot transfer.
  const data = new Uint8Array(8 << 20);
  for (let index = 6; index < 46; index++) {
    other.ask({ type: "propose", data });
    other.sync();
    other.acknowledge("b", index);
  }
  other.raft.compact(other.raft.snapshotMeta(45), 1, 3);
  const mebibytes = Math.ceil(other.raft.log.bytes / 2 ** 20);
  assert.equal(mebibytes, 249);
});

test("the records of a checkpoint recover the current log", () => {
  const harness = leader();
  harness.propose("x");
  harness.raft.compact(harness.raft.snapshotMeta(2), 1, Infinity);
  const copy = new Harness();
  for (const record of harness.raft.image(harness.raft.snapshotMeta(2))) copy.raft.recover(record);
  assert.deepEqual(copy.raft.log, harness.raft.log);
  assert.equal(copy.raft.term, 2);
  assert.equal(copy.raft.commitIndex, 2);
});

test("§7: a member that needs compacted entries receives a snapshot, if it answers", () => {
  const harness = leader();
  harness.raft.compact(harness.raft.snapshotMeta(2), 1, Infinity);
  const refused = { type: "refused", term: 2, prevIndex: 1, hintIndex: 0, hintTerm: 0 } as const;
  harness.receive("c", refused);
  harness.propose("x");
  assert.deepEqual(
    harness.outputs.filter(({ type }) => type === "snapshotWanted"),
    [{ type: "snapshotWanted", to: "c", atLeast: 2, sources: ["a"] }],
    "once",
  );
  harness.clear();
  harness.ask({ type: "snapshotSent", to: "c", index: 2 });
  assert.equal(harness.lastTo("c", "append").prevIndex, 2);
});

test("a failed snapshot is requested again at the member's next answer", () => {
  const harness = leader();
  harness.raft.compact(harness.raft.snapshotMeta(2), 1, Infinity);
  harness.receive("c", { type: "refused", term: 2, prevIndex: 1, hintIndex: 0, hintTerm: 0 });
  harness.fire("quorum");
  harness.receive("b", heartbeatAck(2, 1));
  harness.fire("quorum");
  harness.clear();
  harness.ask({ type: "snapshotFailed", to: "c" });
  assert.equal(harness.outputs.length, 0, "it has not answered since");
  harness.receive("c", heartbeatAck(2, 1));
  assert.equal(harness.outputs.at(-1)?.type, "snapshotWanted");
});

test("raft-R31, dissertation §3.10: during a transfer, proposals are rejected", () => {
  const harness = leader();
  harness.ask({ type: "transfer", to: "b" });
  for (const request of [
    { type: "propose", data: new Uint8Array(0) },
    { type: "read", level: "linearizable" },
    { type: "read", level: "lease" },
    { type: "transfer", to: "c" },
  ] as const) {
    const answer = harness.answers.get(harness.ask(request))!;
    assert.equal(answer.type === "rejected" && answer.reason, "transferring");
    assert.equal(answer.type === "rejected" && answer.definite, true);
  }
});

test("raft-R31: timeoutNow is sent when the successor's disk holds the whole log", () => {
  const harness = leader();
  harness.propose("x");
  harness.ask({ type: "transfer", to: "b" });
  assert.deepEqual(harness.allTo("b", "timeoutNow"), []);
  harness.acknowledge("b", 3);
  assert.deepEqual(harness.lastTo("b", "timeoutNow"), { type: "timeoutNow", term: 2, lastIndex: 3 });
});

test("raft-R31: after timeoutNow, a node campaigns at once, without a pre-vote", () => {
  const harness = new Harness([1, 1]);
  harness.receive("b", { type: "heartbeat", term: 1, round: 1, commit: 0 });
  harness.receive("b", { type: "timeoutNow", term: 1, lastIndex: 2 });
  const question = harness.lastTo("c", "requestVote");
  assert.deepEqual([question.pre, question.transfer, question.term], [false, true, 2]);
});

test("raft-R31: a timeoutNow of another term or for a longer log is ignored", () => {
  const harness = new Harness([1, 3]);
  harness.receive("b", { type: "timeoutNow", term: 2, lastIndex: 1 });
  harness.receive("b", { type: "timeoutNow", term: 3, lastIndex: 9 });
  assert.equal(harness.raft.term, 3);
  assert.equal(harness.raft.role, "follower");
});

test("raft-R31: a transfer ends after an election timeout, and its outcome is unknown", () => {
  const harness = leader();
  const id = harness.ask({ type: "transfer", to: "b" });
  harness.fire("transfer");
  const expected = { type: "rejected", reason: "timeout", leader: "a", definite: false };
  assert.deepEqual(harness.answers.get(id), expected);
  assert.equal(harness.answers.has(harness.propose("x")), false, "and proposals are accepted again");
});

test("raft-R31: a transfer is answered with the name of the next leader, whichever it is", () => {
  const harness = leader();
  const id = harness.ask({ type: "transfer", to: "b" });
  harness.receive("c", { type: "heartbeat", term: 3, round: 1, commit: 0 });
  assert.deepEqual(harness.answers.get(id), { type: "transferred", leader: "c" });
  assert.equal(harness.timers.has("transfer"), false);
});

test("raft-R31: by default, the successor is the voter with the longest matching log", () => {
  const harness = leader();
  harness.ask({ type: "transfer", to: undefined });
  assert.equal(harness.allTo("b", "timeoutNow").length, 1);
  const other = new Harness([1], { voters: ["a", "b"], outgoing: [], learners: ["c"] });
  other.elect("b");
  const answer = other.answers.get(other.ask({ type: "transfer", to: "c" }))!;
  assert.equal(answer.type === "rejected" && answer.reason, "stale");
});

test("raft-R32, dissertation §6.4: a read waits for a round of heartbeats that is sent after it arrived", () => {
  const harness = leader();
  const round = 1;
  const id = harness.ask({ type: "read", level: "linearizable" });
  const asked = harness.lastTo("b", "heartbeat").round;
  assert.ok(asked > round);
  harness.receive("b", heartbeatAck(2, round));
  assert.equal(harness.answers.has(id), false, "an answer to an earlier round proves nothing");
  harness.receive("b", heartbeatAck(2, asked));
  assert.deepEqual(harness.answers.get(id), { type: "readable", index: 2 });
});

test("raft-R32: reads that arrive during a round share the next one", () => {
  const harness = leader();
  harness.ask({ type: "read", level: "linearizable" });
  const first = harness.lastTo("b", "heartbeat").round;
  const later = [1, 2, 3].map(() => harness.ask({ type: "read", level: "linearizable" }));
  assert.equal(harness.lastTo("b", "heartbeat").round, first);
  harness.receive("b", heartbeatAck(2, first));
  assert.equal(harness.lastTo("b", "heartbeat").round, first + 1);
  harness.receive("b", heartbeatAck(2, first + 1));
  for (const id of later) assert.equal(harness.answers.get(id)?.type, "readable");
});

test("raft-R32, §8: a read waits until the leader has committed an entry of its term", () => {
  const harness = new Harness([1, 1]);
  harness.elect("b");
  const id = harness.ask({ type: "read", level: "linearizable" });
  harness.receive("b", heartbeatAck(2, 1));
  assert.equal(harness.answers.has(id), false);
  harness.acknowledge("b", 3);
  harness.receive("b", heartbeatAck(2, harness.lastTo("b", "heartbeat").round));
  assert.deepEqual(harness.answers.get(id), { type: "readable", index: 3 });
});

test("raft-R32: a read is served at the commit index of its arrival", () => {
  const harness = leader();
  const id = harness.ask({ type: "read", level: "linearizable" });
  const { round } = harness.lastTo("b", "heartbeat");
  harness.propose("x");
  harness.sync();
  harness.acknowledge("b", 3);
  harness.receive("b", heartbeatAck(2, round));
  assert.deepEqual(harness.answers.get(id), { type: "readable", index: 2 });
});

test("raft-R32: when a leader steps down, the rejection of its reads is definite", () => {
  const harness = leader();
  const id = harness.ask({ type: "read", level: "linearizable" });
  harness.receive("b", { type: "heartbeat", term: 3, round: 1, commit: 0 });
  const answer = harness.answers.get(id)!;
  assert.equal(answer.type === "rejected" && answer.definite, true);
});

test("raft-I9: an answer to a round that was never sent is an error", () => {
  const harness = leader();
  assert.throws(() => harness.receive("b", heartbeatAck(2, 99)), /raft-I9/);
});

test("a heartbeat of an earlier term is answered with the present term and round 0", () => {
  const harness = new Harness([1, 3]);
  harness.receive("b", { type: "heartbeat", term: 2, round: 7, commit: 0 });
  assert.deepEqual(harness.lastTo("b", "heartbeatAck"), heartbeatAck(3, 0));
});

test("raft-R33, dissertation §6.4.1: a lease counts from when the round was sent, less the drift of clocks", () => {
  const harness = leader(true);
  harness.receive("b", heartbeatAck(2, 1));
  harness.now = 1000;
  harness.fire("heartbeat");
  const { round } = harness.lastTo("b", "heartbeat");
  harness.now = 1300;
  harness.receive("b", heartbeatAck(2, round));
  harness.now = 1453;
  assert.equal(harness.answers.get(harness.ask({ type: "read", level: "lease" }))?.type, "readable");
  assert.equal(harness.answers.get(harness.ask({ type: "read", level: "linearizable" })), undefined);
  harness.now = 1454;
  assert.equal(harness.answers.get(harness.ask({ type: "read", level: "lease" })), undefined);
});

test("raft-R33: without the setting, a lease read is a linearizable read", () => {
  const harness = leader();
  harness.receive("b", heartbeatAck(2, 1));
  assert.equal(harness.answers.get(harness.ask({ type: "read", level: "lease" })), undefined);
});

test("raft-R33: after timeoutNow, a leader has no lease until it is elected again", () => {
  const harness = leader(true);
  harness.ask({ type: "transfer", to: "b" });
  harness.fire("transfer");
  harness.fire("heartbeat");
  harness.receive("b", heartbeatAck(2, harness.lastTo("b", "heartbeat").round));
  assert.equal(harness.answers.get(harness.ask({ type: "read", level: "lease" })), undefined);
});

test("raft-R33: with leases, a node refuses votes for an election timeout after its start", () => {
  const harness = new Harness([1], three, { leaseReads: true });
  const question = { type: "requestVote", lastIndex: 9, lastTerm: 1, transfer: false } as const;
  harness.now = 499;
  harness.receive("b", { ...question, term: 2, pre: true, round: 1 });
  assert.equal(harness.lastTo("b", "vote").granted, false);
  harness.now = 500;
  harness.receive("b", { ...question, term: 2, pre: true, round: 2 });
  assert.equal(harness.lastTo("b", "vote").granted, true);
});

test("raft-R33: with leases, a hint that the leader is unreachable changes nothing", () => {
  const harness = new Harness([1], three, { leaseReads: true });
  harness.receive("b", { type: "heartbeat", term: 1, round: 1, commit: 0 });
  harness.raft.onUnreachable(harness, "b");
  assert.equal(harness.raft.leader, "b");
});

test("the error for an invalid setting names it", () => {
  checkSettings(leaderDefaults(three), "raft");

  for (const [wrong, message] of [
    [{ electionMs: 299 }, /raft\.electionMs is 299 .*300/],
    [{ heartbeatMs: 0 }, /raft\.heartbeatMs/],
    [{ appendBytes: 1.5 }, /raft\.appendBytes/],
    [{ inflightMessages: -1 }, /raft\.inflightMessages/],
    [{ inflightBytes: Number.NaN }, /raft\.inflightBytes/],
    [{ uncommittedBytes: 0 }, /raft\.uncommittedBytes/],
    [{ clockDriftPermille: -1 }, /raft\.clockDriftPermille/],
    [{ initial: { ...three, learners: ["a"] } }, /raft\.initial/],
  ] as const) {
    assert.throws(() => checkSettings({ ...leaderDefaults(three), ...wrong }, "raft"), message);
  }
});
