import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { FaultAtlas } from "./atlas.ts";

const NODES = ["a", "b", "c", "d", "e"];

function vulnerable(atlas: FaultAtlas, region: number): readonly string[] {
  return NODES.filter((node) => atlas.isVulnerable(node, region));
}

test("no region is damaged on more nodes than the protocol tolerates, and each node is affected in some region", () => {
  const atlas = new FaultAtlas(NODES, 2, new Random(7));
  const seen = new Set<string>();
  for (let region = 0; region < 200; region++) {
    const nodes = vulnerable(atlas, region);
    assert.equal(nodes.length, 2);
    for (const node of nodes) seen.add(node);
  }
  assert.deepEqual([...seen].toSorted(), NODES);
  const none = new FaultAtlas(NODES, 0, new Random(7));
  for (let region = 0; region < 20; region++) assert.deepEqual(vulnerable(none, region), []);
});

test("a fault atlas depends only on the seed, not on the order of queries", () => {
  const one = new FaultAtlas(NODES, 2, new Random(3));
  const two = new FaultAtlas(NODES, 2, new Random(3));
  const forwards = Array.from({ length: 30 }, (_, region) => vulnerable(one, region));
  const backwards = Array.from({ length: 30 }, (_, i) => vulnerable(two, 29 - i)).toReversed();
  assert.deepEqual(forwards, backwards);
});
