import assert from "node:assert/strict";
import { test } from "node:test";

import { check } from "../checker/index.ts";
import { PUBLICATIONS } from "./publications.ts";
import { paxos } from "./paxos.ts";
import { twoPhaseCommit } from "./two-phase-commit.ts";

for (const publication of PUBLICATIONS) {
  const { model, parameters, published } = publication;
  test(`${model} has the published number of states: ${JSON.stringify(parameters)}`, () => {
    const { states, coverage, violation, unreached } = publication.count();
    assert.equal(states, published);
    assert.deepEqual([coverage, violation, unreached], ["exhaustive", undefined, []]);
  });
}

test("the numbers of generated states and the depth are the published ones, too", () => {
  const one = check(paxos(1));
  const two = check(paxos(2));
  // The publication counts reaching the initial state as a step and we do not, so add 1 to our numbers.
  assert.deepEqual([one.transitions + 1, one.depth + 1], [482, 14]);
  assert.deepEqual([two.transitions + 1, two.depth + 1], [32_971, 21]);
  assert.equal(check(twoPhaseCommit(5)).depth + 1, 17);
});

test("with few symmetric nodes, the orbits represent exactly the states of the full search", () => {
  for (const resourceManagers of [2, 3, 4]) {
    const model = twoPhaseCommit(resourceManagers);
    const [reduced, full] = [check(model), check(model, { reduce: false })];
    assert.equal(reduced.represented, full.states);
    assert.ok(reduced.states < full.states);
  }
});

test("a wrong transaction manager is found with the same number of steps with and without symmetry reduction", () => {
  for (const reduce of [true, false]) {
    const model = twoPhaseCommit(3);
    const hasty = {
      ...model,
      always: ({ nodes }: Parameters<NonNullable<typeof model.always>>[0]) => {
        const states = new Set(nodes.map(({ process }) => process?.state));
        return states.has("committed") && states.has("prepared") ? "early" : undefined;
      },
    };
    const { violation } = check(hasty, { reduce });
    assert.equal(violation?.trace.length, 7);
  }
});
