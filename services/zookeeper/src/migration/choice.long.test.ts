import assert from "node:assert/strict";
import { test } from "node:test";

import { explore, startsOf } from "./choice.fixture.ts";
import { chooseState, type Situation } from "./choice.ts";

for (const founders of [2, 4, 5]) {
  test(`any majority of ${founders} servers founds one cluster with all committed writes, and a minority none`, () => {
    for (let running = 1; running <= founders; running++) {
      // Five running servers get only two states, because three would take a minute.
      for (const start of startsOf(running, running === 5 ? 1 : 0)) explore(founders, start);
    }
  });
}

test("the model checker finds a violation if any part of chooseState's rule is removed", () => {
  const fails = (founders: number, start: number[], change: (given: Situation) => Partial<Situation>, fault: RegExp) =>
    assert.throws(() => explore(founders, start, (given) => chooseState({ ...given, ...change(given) })), fault);
  fails(3, [1, 1, 2], () => ({ hasCluster: false }), /two trees serve|the voters have left/);
  fails(5, [1, 1, 1, 2], ({ hasCluster }) => (hasCluster ? { reports: new Map() } : {}), /no leader/);
  fails(5, [1, 1, 1, 1, 2], ({ hasCluster }) => (hasCluster ? {} : { partners: [] }), /no leader/);
});
