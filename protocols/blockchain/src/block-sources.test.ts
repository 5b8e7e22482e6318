import assert from "node:assert/strict";
import { test } from "node:test";

import { BlockSources } from "./block-sources.ts";

const BLOCK = { hash: "h", height: 1 };

const isKnown = (node: string): boolean => !node.startsWith("unknown");

/** Lets `nodes` announce a block, and returns the nodes that are then asked for it, in order. */
function askedAfter(sources: BlockSources, now: number, ...nodes: readonly string[]): string[] {
  for (const node of nodes) sources.add(node, BLOCK, isKnown);
  const next = sources.take(now, () => true, isKnown);
  return next === undefined ? [] : [next.node, ...askedAfter(sources, now)];
}

test("a node that withholds a block delays only the first one", () => {
  const sources = new BlockSources(5000);
  assert.deepEqual(askedAfter(sources, 0, "withholds", "a"), ["withholds"]);
  sources.expire();
  assert.deepEqual(askedAfter(sources, 300), ["a"]);
  sources.answered("a", "some");
  assert.deepEqual(askedAfter(sources, 1000, "withholds"), []);
  assert.deepEqual(askedAfter(sources, 5000), ["withholds"]);
  assert.deepEqual(askedAfter(sources, 5001, "a"), ["a"]);
});

test("a node that answers with nothing new is asked last, until it has something", () => {
  const sources = new BlockSources(5000);
  askedAfter(sources, 0, "a");
  sources.answered("a", "none");
  assert.deepEqual(askedAfter(sources, 1, "a", "b"), ["b"]);
  sources.answered("b", "some");
  assert.deepEqual(askedAfter(sources, 2), ["a"]);
  sources.answered("a", "batch");
  assert.deepEqual(askedAfter(sources, 3, "a", "b"), ["a"]);
});

test("a node that hands out one block at a time must take turns with the others", () => {
  const sources = new BlockSources(5000);
  askedAfter(sources, 0, "drips", "a");
  sources.add("drips", { ...BLOCK, from: 2 }, isKnown);
  sources.answered("drips", "some");
  assert.deepEqual(askedAfter(sources, 1, "a"), ["a"]);
});

test("any number of unknown nodes neither delay the request to a peer nor make the node forget it", () => {
  const sources = new BlockSources(5000);
  for (let i = 0; i < 1000; i++) sources.add(i === 500 ? "a" : `unknown${i}`, BLOCK, isKnown);
  assert.deepEqual(askedAfter(sources, 0), ["a"]);
});

test("neighbours that keep changing their names cannot starve a node that was slow once", () => {
  const sources = new BlockSources(5000);
  const [offer, always] = [{ hash: "h", height: 9 }, () => true];
  sources.add("honest", offer, always);
  sources.answered("honest", "none");
  const asked = Array.from({ length: 10 }, (_, i) => {
    sources.add(`new ${i}`, offer, always);
    sources.expire();
    return sources.take(0, always, always)?.node;
  });
  assert.ok(asked.includes("honest"));
});
