import assert from "node:assert/strict";
import { test } from "node:test";

import { explore, startsOf, stateOf } from "./choice.fixture.ts";
import { chooseState, compareStates } from "./choice.ts";

test("any majority of three servers founds one cluster with all committed writes, and a minority none", () => {
  for (const start of [1, 2, 3].flatMap((running) => startsOf(running))) explore(3, start);
});

test("five servers elect a leader although a founder leaves while the others agree on their cluster identity", () => {
  explore(5, [1, 1, 1, 2]);
});

test("a majority with equal states does not yield to a single server", () => {
  const reports = new Map([
    ["2", stateOf(1)],
    ["3", stateOf(2)],
  ]);
  assert.equal(chooseState({ own: stateOf(1), founders: 3, hasCluster: false, partners: ["1"], reports }), undefined);
});

test("the epoch decides before the zxid, and the hash breaks ties", () => {
  const ordered = [
    { zxid: 6, epoch: 1, hash: "f" },
    { zxid: 6, epoch: 2, hash: "a" },
    { zxid: 6, epoch: 2, hash: "b" },
    { zxid: 5, epoch: 3, hash: "f" },
  ];
  assert.deepEqual(ordered.toReversed().toSorted(compareStates), ordered);
});
