import assert from "node:assert/strict";
import { test } from "node:test";

import { Reads } from "./reads.ts";
import type { ReplicaPeerMessage } from "./messages.ts";

type ReadAt = Extract<ReplicaPeerMessage, { type: "readAt" }>;

class Answers {
  readonly sent: (readonly [to: string, message: ReadAt])[] = [];

  sendEagerly(to: string, message: ReadAt): void {
    this.sent.push([to, message]);
  }
}

test("all reads of one level are one request to the leader's log", () => {
  const reads = new Reads();
  reads.add(1, "linearizable");
  reads.add(2, "lease");
  reads.add(3, "linearizable");
  assert.equal(reads.wantsRound(true), true);
  assert.deepEqual([reads.isWaiting("lease"), reads.isWaiting("linearizable")], [true, true]);
  reads.begin(10, "lease", 0);
  reads.begin(11, "linearizable", 0);
  assert.equal(reads.wantsRound(true), false);
  reads.onReadable(new Answers(), 11, 5);
  assert.deepEqual(reads.takeReadable(5), [1, 3]);
  assert.equal(reads.size, 1);
});

test("a read is served when the state machine has applied its index", () => {
  const reads = new Reads();
  reads.add(1, "linearizable");
  reads.begin(10, "linearizable", 0);
  reads.onReadable(new Answers(), 10, 5);
  assert.deepEqual(reads.takeReadable(4), []);
  assert.deepEqual(reads.takeReadable(6), [1]);
  assert.deepEqual(reads.takeReadable(7), [], "once");
  assert.equal(reads.size, 0);
});

test("read-index requests of other replicas join the leader's round, and each gets its own response", () => {
  const reads = new Reads();
  reads.addPeer({ peer: "b", incarnation: 2, round: 7 });
  reads.addPeer({ peer: "c", incarnation: 1, round: 9 });
  assert.equal(reads.wantsRound(false), false, "a follower has no round for them");
  assert.equal(reads.wantsRound(true), true);
  reads.begin(10, "linearizable", 0);
  const answers = new Answers();
  reads.onReadable(answers, 10, 5);
  reads.onReadable(answers, 10, 5);
  assert.deepEqual(answers.sent, [
    ["b", { type: "readAt", incarnation: 2, round: 7, index: 5 }],
    ["c", { type: "readAt", incarnation: 1, round: 9, index: 5 }],
  ]);
});

test("read-index requests of other replicas join linearizable reads, never lease reads", () => {
  const reads = new Reads();
  reads.add(1, "lease");
  reads.addPeer({ peer: "b", incarnation: 1, round: 1 });
  reads.begin(10, "lease", 0);
  const answers = new Answers();
  reads.onReadable(answers, 10, 5);
  assert.deepEqual(answers.sent, []);
});

test("all reads of a turn at a follower are one request to the leader", () => {
  const reads = new Reads();
  reads.add(1, "linearizable");
  reads.add(2, "lease");
  assert.equal(reads.beginRound(), 1);
  assert.equal(reads.wantsRound(false), false);
  reads.onReadAt(1, 5);
  reads.onReadAt(1, 9);
  assert.deepEqual(reads.takeReadable(5), [2, 1]);
});

test("scenario duplicate-read-context: an answer confirms only its own round", () => {
  const reads = new Reads();
  reads.add(1, "linearizable");
  reads.beginRound();
  reads.repeat();
  assert.equal(reads.beginRound(), 2);
  reads.onReadAt(1, 5);
  assert.deepEqual(reads.takeReadable(100), [], "the first question may have been answered long ago");
  reads.onReadAt(2, 5);
  assert.deepEqual(reads.takeReadable(5), [1]);
});

test("reads that the log rejects are requested again, as linearizable", () => {
  const reads = new Reads();
  reads.add(1, "lease");
  reads.begin(10, "lease", 0);
  reads.onRejected(10);
  reads.onRejected(10);
  assert.equal(reads.isWaiting("lease"), false);
  assert.equal(reads.isWaiting("linearizable"), true);
  assert.equal(reads.size, 1);
});

test("unanswered read requests are repeated, except recent ones", () => {
  const reads = new Reads();
  reads.add(1, "linearizable");
  reads.beginRound();
  reads.repeatIfStuck();
  assert.equal(reads.wantsRound(false), false);
  reads.add(2, "linearizable");
  reads.beginRound();
  reads.repeatIfStuck();
  assert.equal(reads.wantsRound(false), true);
  assert.equal(reads.beginRound(), 3);
  reads.onReadAt(1, 1);
  assert.deepEqual(reads.takeReadable(1), [1], "a late answer counts");
  reads.onReadAt(3, 1);
  assert.deepEqual(reads.takeReadable(1), [2], "an answer serves earlier rounds");
});

test("a read waits for the commit of an announced entry, and is repeated if the leader changes first", () => {
  const reads = new Reads();
  const answers = new Answers();
  for (const [id, atLeast] of [
    [1, 7],
    [2, 9],
  ] as const) {
    reads.add(id, "linearizable");
    reads.begin(10 + id, "linearizable", atLeast);
    reads.onReadable(answers, 10 + id, 5);
  }
  reads.onCommitIndex(answers, 6);
  assert.deepEqual(reads.takeReadable(6), []);
  reads.onCommitIndex(answers, 8);
  assert.deepEqual(reads.takeReadable(8), [1]);
  reads.repeat();
  reads.begin(13, "linearizable", 0);
  reads.onReadable(answers, 13, 8);
  assert.deepEqual(reads.takeReadable(8), [2], "although entry 9 was lost");
});
