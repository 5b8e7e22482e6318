import assert from "node:assert/strict";
import { test } from "node:test";

import { type Action, decodeRun, encodeRun, play, runOfSeed, type Subject } from "@quorate/lab";

import { testInvariants, testPlantedBugs } from "../trials.fixture.ts";
import { replica } from "./subject.ts";

const subject: Subject = replica;
const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 40);

testInvariants(subject, 40);

/**
 * Regression runs in which a lagging replica never caught up. There were two causes:
 * - A checkpoint that a client requested replaced the stored chunks of a snapshot.
 * - Lost chunks were resent too slowly for a link that drops most of a burst.
 */
const ONCE_STUCK = [
  "replica@1,nodes=5,checkpointBytes=200,batchBytes=40,sessions=2,leaseReads=1,seed=186,scenario=swarm",
  "replica@1,nodes=5,checkpointBytes=200,keepBytes=1,batchBytes=40,sessions=2,seed=213,scenario=swarm",
  "replica@1,nodes=5,checkpointBytes=1048576,batchBytes=40,leaseReads=1,releases=2,seed=59,scenario=swarm",
  "replica@1,nodes=5,checkpointBytes=200,keepBytes=1,batchBytes=40,seed=11,scenario=swarm",
  "replica@1,nodes=5,checkpointBytes=200,batchBytes=40,leaseReads=1,seed=200459,scenario=swarm",
  "replica@1,checkpointBytes=200,keepBytes=1,seed=203973,scenario=swarm",
  "replica@1,checkpointBytes=1048576,batchBytes=40,leaseReads=1,seed=207694,scenario=swarm",
];

for (const run of ONCE_STUCK) {
  test(`a lagging replica catches up in ${run}`, () => {
    assert.equal(play(subject, decodeRun(run, subject)).finding, undefined);
  });
}

test("replicas keep their invariants on disks that lose sectors, and are repaired", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const run = runOfSeed(subject, seed, { given: {}, scenario: "lost-sectors" });
    const { finding } = play(subject, run);
    assert.equal(finding, undefined, `quorate replay ${encodeRun(run, subject)}`);
  }
});

test("replicas keep their invariants while they are upgraded one by one", () => {
  let upgrades = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const run = runOfSeed(subject, seed, { given: { releases: 2 }, scenario: "swarm" });
    const spectator = {
      acted: ({ type }: Action): void => {
        if (type === "upgrade") upgrades++;
      },
    };
    const outcome = play(subject, run, { spectator });
    assert.equal(outcome.finding, undefined, `quorate replay ${encodeRun(run, subject)}`);
  }
  assert.ok(upgrades > 0, "some are upgraded");
});

test("the bug that loses the log in an upgrade is found only by upgrading", () => {
  const bug = "upgrade-loses-the-log";
  for (let seed = 1; seed <= 10; seed++) {
    const run = runOfSeed(subject, seed, { given: { releases: 1 }, scenario: "swarm", bug });
    assert.equal(play(subject, run).finding, undefined);
  }
});

testPlantedBugs(subject, { "response-of-an-earlier-incarnation": 16 });
