import assert from "node:assert/strict";
import { test } from "node:test";

import { decodeRun, play, seedsProblem } from "@quorate/lab";

import { testInvariants, testPlantedBugs } from "../trials.fixture.ts";
import { chubby } from "./subject.ts";

testInvariants(chubby, 40);
testPlantedBugs(chubby, {
  "grants-alone": 794,
  "ignores-drift": 36,
  "ignores-sequencers": 99,
  "keeps-late-answers": 247,
});

test("sequencers keep the writes of successive holders in order", () => {
  assert.equal(seedsProblem(chubby, 4, false, { fileServer: 1 }), undefined);
  // With the bug `ignores-sequencers` planted, this run fails. Without it, the run must pass.
  const line = "chubby@2,clients=3,drifting=1,fileServer=1,seed=99,scenario=pause-lease-holder";
  assert.equal(play(chubby, decodeRun(line, chubby)).finding, undefined);
});

test("the guarantees hold if a lock is one request, which its client may repeat or give up", () => {
  assert.equal(seedsProblem(chubby, 20, false, { oneRequest: 1 }), undefined);
});
