/** The examples of the README. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { DottedSet, HybridClock, IntervalStamp, noDisk, VectorClock, VersionVector } from "./index.ts";

test("the vector clock of the README distinguishes concurrent from ordered events", () => {
  // region: vector
  const alice = new VectorClock("alice");
  const bob = new VectorClock("bob");
  const asked = alice.tick(); // { alice: 1 }
  const hummed = bob.tick(); // { bob: 1 }
  const answered = bob.receive(asked); // { alice: 1, bob: 2 }
  assert.equal(asked.compare(answered), "before");
  assert.equal(asked.compare(hummed), "concurrent");
  // endregion
});

test("the store of the README keeps both of two concurrent writes", () => {
  let cart = new DottedSet<string>();
  const { context } = cart; // Two clients read the empty cart from server s1 …
  cart = cart.write(context, "s1", "milk");
  cart = cart.write(context, "s1", "bread"); // … and write without having seen each other.
  assert.deepEqual(cart.values, ["bread", "milk"]);
  cart = cart.write(cart.context, "s1", "milk and bread"); // One reads both and settles it.
  assert.deepEqual(cart.values, ["milk and bread"]);
});

test("the hybrid clock of the README increases even if the wall clock goes back", () => {
  const clock = new HybridClock("n1");
  const first = clock.tick(1_764_000_000_000, noDisk);
  const second = clock.tick(1_763_999_999_000, noDisk); // The wall clock goes back by a second.
  assert.deepEqual([second.ms - first.ms, second.count], [0, 1]);
});

test("the interval tree stamps of the README work without names", () => {
  const [here, there] = IntervalStamp.seed.fork();
  const written = here.event();
  assert.equal(written.compare(there.event()), "concurrent");
  const merged = there.join(written.peek()).event(); // A message contains the events, but no identity.
  assert.equal(written.compare(merged), "before");
});

test("the empty vector contains no events", () => {
  assert.equal(VersionVector.empty.get("a"), 0);
});
