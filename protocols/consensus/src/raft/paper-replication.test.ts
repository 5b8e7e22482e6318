/** Replication: one test for each sentence of the paper and each rule raft-R11 to raft-R20. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Divergence } from "../log/divergence.ts";
import type { Entry, Index, Term } from "../log/entry.ts";
import { command, entriesOf, five, Harness } from "./harness.fixture.ts";

function append(term: Term, prevIndex: Index, prevTerm: Term, entries: readonly Entry[] = [], commit: Index = 0) {
  return { type: "append", term, prevIndex, prevTerm, commit, entries } as const;
}

/** A leader of term 2 with the log [1 2], which b also has. */
function leader(settings: ConstructorParameters<typeof Harness>[2] = {}, members = five): Harness {
  const harness = new Harness([1], members, settings);
  harness.elect("b", "c");
  harness.acknowledge("b", 2);
  harness.clear();
  return harness;
}

test("§5.3: a follower appends what follows an entry that it has", () => {
  const harness = new Harness([1, 1]);
  harness.receive("b", append(1, 2, 1, [command("x", 1)]));
  assert.deepEqual(harness.terms, [1, 1, 1]);
  assert.deepEqual(harness.lastTo("b", "appended"), { type: "appended", term: 1, index: 3 });
});

for (const [prevIndex, prevTerm, hintIndex, hintTerm] of [
  [5, 2, 4, 2],
  [4, 1, 2, 1],
  [3, 3, 3, 2],
  [9, 1, 2, 1],
] as const) {
  test(`raft-R11, §5.3: a log [1 1 2 2] refuses what follows ${prevIndex}@${prevTerm}, with hint ${hintIndex}@${hintTerm} (raft-R17)`, () => {
    const harness = new Harness([1, 1, 2, 2]);
    harness.receive("b", append(3, prevIndex, prevTerm, [command("x", 3)]));
    assert.deepEqual(harness.terms, [1, 1, 2, 2], "and stays as it was");
    const answer = harness.lastTo("b", "refused");
    assert.deepEqual(answer, { type: "refused", term: 3, prevIndex, hintIndex, hintTerm });
  });
}

test("raft-R11: an append before the commit index is answered with that index", () => {
  const harness = new Harness([1, 1, 1]);
  harness.receive("b", append(1, 3, 1, [], 3));
  harness.receive("b", append(1, 1, 1, [command("other", 1)]));
  assert.deepEqual(harness.lastTo("b", "appended").index, 3);
  assert.deepEqual(harness.terms, [1, 1, 1]);
});

test("raft-R12, §5.3: one record replaces a conflicting entry and all that follow it", () => {
  const harness = new Harness([1, 1, 1, 1]);
  harness.clear();
  harness.receive("b", append(2, 1, 1, [command("2", 1), command("y", 2)]));
  assert.deepEqual(harness.terms, [1, 1, 2]);
  assert.deepEqual(harness.records.at(-1), { type: "entries", index: 3, entries: [command("y", 2)] });
});

test("raft-R12, §5.3: an append that is shorter than the log truncates nothing", () => {
  const harness = new Harness([1, 1, 1, 1]);
  harness.clear();
  harness.receive("b", append(1, 1, 1, entriesOf(1, 1).slice(1)));
  assert.deepEqual(harness.terms, [1, 1, 1, 1]);
  assert.deepEqual(harness.records, []);
  assert.equal(harness.lastTo("b", "appended").index, 2, "and the answer covers only its entries");
});

test("raft-I5: a follower notices a leader with another committed entry, also in an append without entries", () => {
  for (const message of [append(2, 1, 1, [command("y", 2)]), append(2, 2, 2, []), append(2, 3, 2, [])]) {
    const harness = new Harness([1, 1, 1]);
    harness.receive("b", append(1, 3, 1, [], 3));
    assert.throws(() => harness.receive("c", message), Divergence);
  }
});

test("raft-I5: a follower notices a committed entry whose term is too high for an index that it has compacted", () => {
  const harness = new Harness([1, 2, 2, 2]);
  harness.receive("b", append(2, 4, 2, [], 4));
  harness.raft.log.compact(4);
  // A delayed append, one that leads beyond the base, and two with a deposed leader's uncommitted entries.
  harness.receive("c", append(3, 1, 1, entriesOf(2), 4));
  harness.receive("c", append(3, 3, 2, entriesOf(2, 3), 5));
  harness.receive("c", append(3, 1, 1, entriesOf(3), 1));
  harness.receive("c", append(3, 2, 3, [], 1));
  for (const message of [append(3, 1, 1, entriesOf(2, 3), 3), append(3, 2, 3, [], 3)]) {
    assert.throws(() => harness.receive("c", message), Divergence);
  }
});

test("raft-R12, raft-I5: replacing a committed entry is an error", () => {
  const harness = new Harness([1, 1]);
  harness.receive("b", append(1, 2, 1, [], 2));
  const force = harness.raft as unknown as { replace(ctx: Harness, i: number, e: []): void };
  assert.throws(() => force.replace(harness, 2, []), /raft-I5/);
});

test("raft-R13: a follower commits no entry beyond those that the append has compared", () => {
  const harness = new Harness([1, 1, 1, 1]);
  harness.receive("b", append(2, 1, 1, [command("2", 1)], 4));
  assert.equal(harness.raft.commitIndex, 2);
});

test("raft-R13: the commit index of a heartbeat is no higher than the entries known to match", () => {
  const harness = leader();
  harness.acknowledge("c", 2);
  assert.equal(harness.raft.commitIndex, 2);
  harness.clear();
  harness.fire("heartbeat");
  assert.equal(harness.lastTo("b", "heartbeat").commit, 2);
  assert.equal(harness.lastTo("d", "heartbeat").commit, 0);
});

test("raft-I4: a commit index beyond the log is an error", () => {
  const harness = new Harness([1]);
  const message = { type: "heartbeat", term: 1, round: 1, commit: 2 } as const;
  assert.throws(() => harness.receive("b", message), /raft-I4/);
});

test("raft-R14: an acknowledgement waits for the disk", () => {
  const harness = new Harness([1]);
  harness.receive("b", append(1, 1, 1, [command("x", 1)]));
  const answer = harness.sent.at(-1)!;
  assert.equal(answer.eager, false);
  assert.equal(answer.after, harness.written);
});

test("raft-R15: an answer of another term or from an unknown node is ignored, and so is one to a follower", () => {
  const harness = leader();
  harness.propose("x");
  harness.receive("c", { type: "appended", term: 1, index: 3 });
  harness.receive("z", { type: "appended", term: 2, index: 3 });
  assert.equal(harness.raft.progress.get("c")?.match, 0);
  assert.equal(harness.raft.progress.has("z"), false);
  const follower = new Harness([1]);
  follower.receive("b", { type: "appended", term: 1, index: 1 });
  assert.equal(follower.raft.commitIndex, 0);
});

test("raft-R15: the matching part of a member's log never shrinks", () => {
  const harness = leader();
  harness.acknowledge("b", 2);
  harness.acknowledge("b", 1);
  assert.equal(harness.raft.progress.get("b")?.match, 2);
});

test("raft-I6: an acknowledgement beyond the leader's log is an error", () => {
  const harness = leader();
  assert.throws(() => harness.acknowledge("b", 9), /raft-I6/);
});

test("raft-R16, §5.3: an entry is committed when a majority has it, and so is everything before it", () => {
  const harness = leader();
  assert.deepEqual(harness.committed(), []);
  harness.acknowledge("c", 2);
  assert.deepEqual(harness.committed(), ["command@1", "noop@2"]);
});

test("raft-R16, §5.4.2: an entry of an earlier term is not committed by counting", () => {
  const harness = leader();
  for (const from of ["b", "c", "d", "e"]) harness.acknowledge(from, 1);
  assert.equal(harness.raft.commitIndex, 0);
});

test("raft-R16, dissertation §10.2.1: a leader counts itself when its disk has the entry, and sends before", () => {
  const harness = leader();
  harness.acknowledge("c", 2);
  harness.clear();
  harness.propose("x");
  const sent = harness.sent.find(({ message }) => message.type === "append")!;
  assert.equal(sent.eager, true);
  harness.acknowledge("b", 3);
  harness.acknowledge("c", 3);
  assert.deepEqual(harness.raft.commitIndex, 2);
  harness.sync();
  assert.deepEqual(harness.raft.commitIndex, 3);
});

test("raft-R16: a majority of followers commits without the leader's disk", () => {
  const harness = leader();
  harness.propose("x");
  for (const from of ["b", "c", "d"]) harness.acknowledge(from, 3);
  assert.equal(harness.raft.commitIndex, 3);
});

test("writes that complete late, twice or together count once each", () => {
  const harness = leader();
  harness.acknowledge("c", 2);
  const before = harness.written;
  for (const text of ["x", "y", "z"]) harness.propose(text);
  harness.acknowledge("b", 5);
  harness.acknowledge("c", 5);
  harness.sync(before);
  assert.equal(harness.raft.commitIndex, 2);
  harness.sync(before + 2);
  harness.sync(before + 2);
  assert.equal(harness.raft.commitIndex, 4);
  harness.sync();
  assert.equal(harness.raft.commitIndex, 5);
});

test("raft-R17: after a refusal, the leader skips all entries of a term", () => {
  const harness = new Harness([1, 1, 2, 2, 2, 3]);
  harness.elect("b");
  harness.clear();
  const refused = { type: "refused", term: 4, prevIndex: 6, hintIndex: 5, hintTerm: 1 } as const;
  harness.receive("b", refused);
  assert.equal(harness.lastTo("b", "append").prevIndex, 2);
});

test("raft-R17: a refusal of anything but the last probe is ignored", () => {
  const harness = new Harness([1, 1, 1]);
  harness.elect("b");
  harness.clear();
  harness.receive("b", { type: "refused", term: 2, prevIndex: 2, hintIndex: 1, hintTerm: 1 });
  assert.deepEqual(harness.allTo("b", "append"), []);
});

test("raft-R18: a probe is one message, and a heartbeat allows another", () => {
  const harness = new Harness([1]);
  harness.elect("b");
  harness.clear();
  harness.propose("x");
  harness.propose("y");
  assert.equal(harness.allTo("b", "append").length, 0);
  harness.fire("heartbeat");
  assert.equal(harness.allTo("b", "append").length, 1);
});

test("raft-R18: a large entry is sent once, after a probe without it", () => {
  const harness = new Harness([1]);
  harness.elect("b");
  harness.acknowledge("b", 2);
  harness.propose("x".repeat(100_000));
  harness.clear();
  harness.receive("b", { type: "refused", term: 2, prevIndex: 3, hintIndex: 2, hintTerm: 2 });
  harness.fire("heartbeat");
  harness.fire("heartbeat");
  harness.acknowledge("b", 2);
  assert.deepEqual(
    harness.allTo("b", "append").map(({ entries }) => entries.length),
    [0, 0, 0, 1],
  );
});

test("raft-R18: appends are pipelined up to a number of messages", () => {
  const harness = leader({ inflightMessages: 2 });
  for (const text of ["v", "x", "y", "z"]) harness.propose(text);
  assert.equal(harness.allTo("b", "append").length, 2);
  harness.acknowledge("b", 3);
  assert.equal(harness.allTo("b", "append").at(-1)!.entries.length, 2, "and the waiting entries are one message");
});

test("raft-R18: appends are pipelined up to a number of bytes", () => {
  const harness = leader({ inflightBytes: 40 });
  for (const text of ["a".repeat(30), "x", "y"]) harness.propose(text);
  assert.equal(harness.allTo("b", "append").length, 1);
});

test("raft-R18: the bytes of a message are limited, but it contains at least one entry", () => {
  const harness = leader({ appendBytes: 40, inflightMessages: 1 });
  harness.propose("x".repeat(100));
  assert.equal(harness.allTo("b", "append").at(-1)!.entries.length, 1);
  for (const text of ["x", "y", "z"]) harness.propose(text);
  harness.acknowledge("b", 3);
  assert.equal(harness.allTo("b", "append").at(-1)!.entries.length, 2);
});

test("raft-R18: when the window is full, a heartbeat finds lost appends", () => {
  const harness = leader({ inflightMessages: 1 });
  harness.propose("x");
  harness.clear();
  harness.fire("heartbeat");
  const nudge = harness.lastTo("b", "append");
  assert.deepEqual([nudge.prevIndex, nudge.entries.length], [3, 0]);
  harness.receive("b", { type: "refused", term: 2, prevIndex: 3, hintIndex: 2, hintTerm: 2 });
  assert.equal(harness.lastTo("b", "append").entries.length, 1);
});

test("raft-R19: uncommitted bytes are limited, but one entry is always admitted", () => {
  const harness = leader({ uncommittedBytes: 10 });
  harness.acknowledge("c", 2);
  const first = harness.propose("x");
  const second = harness.propose("y");
  assert.equal(harness.answers.has(first), false);
  const leader_ = { reason: "overloaded", leader: "a", definite: true };
  assert.deepEqual(harness.answers.get(second), { type: "rejected", ...leader_ });
  harness.sync();
  harness.acknowledge("b", 3);
  harness.acknowledge("c", 3);
  assert.equal(harness.answers.has(harness.propose("z")), false);
});

test("raft-R20: committed entries are output once each, in order", () => {
  const harness = leader();
  harness.propose("x");
  harness.sync();
  harness.acknowledge("c", 2);
  harness.acknowledge("b", 3);
  harness.acknowledge("c", 3);
  harness.acknowledge("d", 3);
  const seen = harness.outputs.flatMap((output) =>
    output.type === "committed" ? output.entries.map((_, i) => output.index + i) : [],
  );
  assert.deepEqual(seen, [1, 2, 3]);
});

test("raft-R20: a proposal is answered with index and term once the entry is committed", () => {
  const harness = leader();
  const id = harness.propose("x");
  harness.sync();
  harness.acknowledge("b", 3);
  assert.equal(harness.answers.has(id), false);
  harness.acknowledge("c", 3);
  assert.deepEqual(harness.answers.get(id), { type: "committed", index: 3, term: 2 });
});

test("raft-R20: when a leader steps down, the outcome of uncommitted proposals is unknown", () => {
  const harness = leader();
  const id = harness.propose("x");
  harness.receive("b", { type: "heartbeat", term: 3, round: 1, commit: 0 });
  const answer = harness.answers.get(id)!;
  assert.equal(answer.type === "rejected" && answer.reason, "lostLeadership");
  assert.equal(answer.type === "rejected" && answer.definite, false);
});

test("raft-R20: the rejection of a proposal that was never appended is definite", () => {
  const harness = new Harness([1]);
  harness.receive("b", { type: "heartbeat", term: 1, round: 1, commit: 0 });
  const id = harness.propose("x");
  const expected = { type: "rejected", reason: "notLeader", leader: "b", definite: true };
  assert.deepEqual(harness.answers.get(id), expected);
});

test("proposals of one turn are one record and one message", () => {
  const harness = leader();
  harness.acknowledge("c", 2);
  harness.clear();
  for (const text of ["x", "y", "z"]) {
    harness.raft.onRequest(harness, text.charCodeAt(0), { type: "propose", data: new TextEncoder().encode(text) });
  }
  harness.raft.onIdle(harness);
  assert.equal(harness.records.length, 1);
  assert.equal(harness.allTo("b", "append").length, 1);
});

test("a leader that steps down persists what it has appended", () => {
  const harness = leader();
  harness.clear();
  harness.raft.onRequest(harness, 1000, { type: "propose", data: new Uint8Array(1) });
  harness.raft.onMessage(harness, "b", { type: "heartbeat", term: 3, round: 1, commit: 0 });
  assert.deepEqual(
    harness.records.map(({ type }) => type),
    ["entries", "state"],
  );
});
