import assert from "node:assert/strict";
import { test } from "node:test";

import { BlockSources } from "./block-sources.ts";

const BLOCK = { hash: "h", height: 1 };

/** Lets `nodes` announce a block, and returns the nodes that are then asked for it, in order. */
function askedAfter(sources: BlockSources, now: number, ...nodes: readonly string[]): string[] {
  for (const node of nodes) sources.add(node, BLOCK);
  const next = sources.take(now, () => true);
  return next === undefined ? [] : [next.node, ...askedAfter(sources, now)];
}

test("a node that withholds a block delays only the first one", () => {
  const sources = new BlockSources(5000);
  assert.deepEqual(askedAfter(sources, 0, "withholds", "a"), ["withholds"]);
  sources.expire();
  assert.deepEqual(askedAfter(sources, 300), ["a"]);
  sources.answered("a", true);
  assert.deepEqual(askedAfter(sources, 1000, "withholds"), []);
  assert.deepEqual(askedAfter(sources, 5000), ["withholds"]);
  assert.deepEqual(askedAfter(sources, 5001, "a"), ["a"]);
});

test("a node that answers with nothing new is asked last, until it has something", () => {
  const sources = new BlockSources(5000);
  askedAfter(sources, 0, "a");
  sources.answered("a", false);
  assert.deepEqual(askedAfter(sources, 1, "a", "b"), ["b"]);
  sources.answered("b", true);
  assert.deepEqual(askedAfter(sources, 2), ["a"]);
  sources.answered("a", true);
  assert.deepEqual(askedAfter(sources, 3, "a", "b"), ["a"]);
});
