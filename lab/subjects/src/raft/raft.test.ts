import assert from "node:assert/strict";
import { test } from "node:test";

import { decodeRun, encodeRun, examine, play, runOfSeed, type Subject } from "@quorate/lab";
import { judge } from "@quorate/lab/judge";

import { testLog } from "../log/trials.fixture.ts";
import { raft } from "./subject.ts";

const subject: Subject = raft;

const examSeeds = {
  "torn-vote": 207,
  "forgets-vote-at-stepdown": 207,
  "votes-twice": 31,
  "votes-before-durable": 17,
  "campaigns-before-durable": 91,
  "longest-log-wins": 13,
  "commits-earlier-terms": 9,
  "persistent-leader": 18,
  "lease-too-long": 67,
  "restart-forgets-the-leader": 138,
  "votes-without-comparing-logs": 2,
  "counts-any-vote": 2,
  "never-probes-a-full-window": 7,
  "believes-one-absence": 2,
  "reads-before-own-term": 2,
  "stops-at-raft-i4": 2,
  "stops-at-raft-i5": 6,
  "stops-at-raft-i6": 9,
  "stops-at-raft-i13": 6,
};

const longSeeds = { "campaigns-before-durable": 85, "votes-before-durable": 1 };

// The test in models/raft-guided.long.test.ts finds this one.
const leftToChecker = ["ignores-the-senders-term"];

testLog("Raft", subject, "raft", { examSeeds, longSeeds, leftToChecker });

test("the linearizability checker accepts the histories of Raft's clients", () => {
  for (const scenario of ["swarm", "pause-lease-holder", "partitions"]) {
    const run = runOfSeed(subject, 5, { given: { leaseReads: 1 }, scenario });
    const { history = "", served } = play(subject, run, { history: true });
    assert.ok(served > 0);
    assert.equal(judge(history).verdict, "linearizable", scenario);
  }
});

test("the linearizability checker finds the stale read of a leader that does not confirm its leadership", () => {
  const run = runOfSeed(subject, 8, { given: { leaseReads: 0 }, scenario: "partitions" });
  const broken = { ...run, bug: "reads-without-heartbeats" };
  const { history = "" } = play(subject, broken, { history: true });
  assert.equal(judge(history).verdict, "illegal");
});

test("a run with lost sectors is shrunk and can be replayed", () => {
  const bug = subject.bugs.find(({ name }) => name === "unknown-is-absent")!;
  const { found } = examine(subject, bug, { shrinkBudget: 1_000_000 });
  const { run, finding, to } = found!.shrunk!;
  const line = encodeRun(run, subject);
  assert.match(line, /\.corrupt\.n\d\.\d+/);
  assert.ok(to <= 30, `still ${to} decisions`);
  const replayed = decodeRun(line, subject);
  assert.deepEqual(play(subject, replayed).finding, finding);
  assert.equal(play(subject, { ...replayed, bug: undefined }).finding, undefined);
});

test("Raft has at least fifteen planted bugs, including those that random search misses", () => {
  const names = subject.bugs.map(({ name }) => name);
  assert.ok(names.length >= 15);
  for (const wanted of ["campaigns-before-durable", "commits-earlier-terms", "leader-counts-itself-first"]) {
    assert.ok(names.includes(wanted), wanted);
  }
});
