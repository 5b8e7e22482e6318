import assert from "node:assert/strict";
import { test } from "node:test";

import { seedsProblem } from "@quorate/lab";

import { testInvariants, testPlantedBugs } from "../trials.fixture.ts";
import { admission } from "./subject.ts";

testInvariants(admission, 100);

// Forks are rare in the runs above. The planted bugs ignores-fork and ignores-divergence show that these settings reach
// both kinds.
test("admission resolves the forks that it can detect when restored volumes boot late", () => {
  const given = { disasters: 4, nodes: 3, founding: 1, twins: 0, losses: 0, changes: 0, refounds: 0, actionMs: 300 };
  assert.equal(seedsProblem(admission, Number(process.env["QUORATE_SEEDS"] ?? 100), false, given), undefined);
});

// These seeds find their bugs in few steps.
testPlantedBugs(admission, {
  "sole-founder-founds-again": 4,
  "majority-founds-again": 124,
  "founds-without-agreement": 1,
  "id-from-names": 1,
  "joins-any-cluster": 1,
  "votes-before-admitted": 1,
  "quarantined-draws-ids": 44,
  "verifies-without-challenge": 2,
  "ignores-positions": 3,
  "never-quarantined": 2,
  "trusts-any-reporter": 1,
  "ignores-new-members": 53,
  "accepts-anybody": 1,
  "begins-with-founders": 20,
  "begins-without-agreement": 52,
  "second-cluster-goes-on": 4,
  "older-cluster-yields": 6,
  "leader-replaces-alone": 18,
  "sets-aside-on-one-word": 1,
  "keeps-all-last-seen": 1,
  "founds-with-any-state": 29,
  "joins-with-any-state": 1,
  "stays-with-first-offer": 114,
  "waits-for-learners": 33,
  "restored-cluster-yields": 23,
  "ignores-successor": 1,
  "forgets-successor": 1,
  "resumes-without-voter": 2,
  "resumes-from-shortest-log": 20,
  "resumes-with-majority": 12,
  "resumes-on-own-word": 180,
  "resumes-unasked": 2,
  "ignores-divergence": 1,
  "ignores-fork": 20,
});
