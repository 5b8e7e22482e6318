import assert from "node:assert/strict";
import { test } from "node:test";

import { chainNeeds } from "./validators.ts";

function running(neededPower: number, ...powers: readonly number[]) {
  return powers.map((ownPower, at) => {
    return { name: `n${at + 1}`, stats: { ethereum: { ownPower, neededPower } } };
  });
}

test("a chain needs a validator if the others that run have too little power", () => {
  assert.equal(chainNeeds("n1", running(2, 1, 1, 1)), undefined);
  assert.match(chainNeeds("n1", running(3, 1, 1, 1)) ?? "", /have 2 of the 3 votes/);
  assert.equal(chainNeeds("n1", running(3, 0, 1, 1)), undefined, "n1 is no validator");
  assert.equal(chainNeeds("n4", running(4, 1, 1, 1)), undefined, "n4 does not run");
});
