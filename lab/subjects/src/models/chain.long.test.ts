import assert from "node:assert/strict";
import { test } from "node:test";

import { check, Path } from "@quorate/lab/checker";

import { stakeBugs } from "../blockchain/stake-bugs.ts";
import { stakeModel } from "./chain.ts";

const ONE_ROUND = { rounds: 0, crashes: 0 };

test("a faulty validator with a fifth of the power cannot cause a fork", () => {
  const { coverage, violation } = check(stakeModel({ ...ONE_ROUND, faultyPower: 1, acts: 1 }));
  assert.deepEqual([coverage, violation], ["exhaustive", undefined]);
});

test("the invariant on messages finds a validator that sends votes without persisting them", () => {
  const { make } = stakeBugs.find(({ bug }) => bug.name === "forgets-votes")!;
  const model = stakeModel({ rounds: 0, crashes: 1, faultyPower: 1, acts: 1 }, make);
  const { violation } = check(model);
  assert.match(violation?.invariant ?? "nothing", /^stake-S[12]: /);
  assert.equal(Path.along(model, violation!.trace).broken, violation!.invariant);
});

test("a faulty validator with three sevenths of the power causes a fork, in a run that can be replayed", () => {
  const model = stakeModel({ ...ONE_ROUND, faultyPower: 3, acts: 2 });
  const { violation } = check(model);
  assert.match(violation?.invariant ?? "nothing", /^blockchain-F1/);
  assert.equal(Path.along(model, violation!.trace).broken, violation!.invariant);
});
