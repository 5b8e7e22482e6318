import assert from "node:assert/strict";
import { test } from "node:test";

import { decodeRun, play } from "@quorate/lab";

import { testInvariants, testPlantedBugs } from "../trials.fixture.ts";
import { vectorClocks } from "./subject.ts";

testInvariants(vectorClocks, 10);
testPlantedBugs(vectorClocks);

test("a run whose `ask` action is not a valid request is rejected", () => {
  for (const words of ["send.n1", "send.n9", "write", "read.x"]) {
    const run = decodeRun(`vector-clocks@1,until=9,do=1.ask.n1.1.${words}`, vectorClocks);
    assert.throws(() => play(vectorClocks, run), { name: "RunError", message: /write\.VALUE/ });
  }
});
