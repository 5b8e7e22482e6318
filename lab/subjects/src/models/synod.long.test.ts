import assert from "node:assert/strict";
import { test } from "node:test";

import { check } from "@quorate/lab/checker";

import { synodModel } from "./synod.ts";

test("single-decree Paxos chooses one value in every run with two proposers and a retry", () => {
  const model = synodModel({ acceptors: 3, proposers: 2, attempts: 1, crashes: 0, inFlight: 3, slowDisk: false });
  const { violation, unreached } = check(model);
  assert.equal(violation, undefined);
  assert.deepEqual(unreached, []);
});
