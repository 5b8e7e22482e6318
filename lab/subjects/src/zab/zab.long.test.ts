import assert from "node:assert/strict";
import { test } from "node:test";

import { decodeRun, play, type Subject } from "@quorate/lab";

import { testLog } from "../log/trials.fixture.ts";
import { zab } from "./subject.ts";

const subject: Subject = zab;

const examSeeds = {
  "epoch-before-history": 219,
  "counts-itself-before-durable": 39,
  "counts-acks-of-any-epoch": 5,
  "votes-under-lease-after-restart": 9,
  "votes-under-lease": 92,
};

const longSeeds = { "never-leaves-leader": 3 };

testLog("Zab", subject, "zab", { examSeeds, longSeeds });

// Regression runs with links that hold only two messages at a time. The leader sends a follower three in a row (the
// sync, a proposal and NEWLEADER), so NEWLEADER is dropped at the first attempt.
for (const text of [
  "zab@1,nodes=5,seed=1356,scenario=swarm",
  "zab@1,inflightMessages=1,uncommittedBytes=200,leaseReads=0,seed=4251,scenario=swarm",
]) {
  test(`after a link of small capacity has broken a session, the leader sends fewer messages at once (${text})`, () => {
    assert.equal(play(subject, decodeRun(text, subject)).finding, undefined);
  });
}

test("a checkpoint that becomes durable before the record of its epoch replaces that record", () => {
  const text = "zab@1,appendBytes=64,uncommittedBytes=200,leaseReads=0,keepEntries=5,seed=400384,scenario=swarm";
  assert.equal(play(subject, decodeRun(text, subject)).finding, undefined);
});
