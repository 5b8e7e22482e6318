import assert from "node:assert/strict";
import { test } from "node:test";

import { isConfirmed } from "./first-start.ts";

const FOUNDERS = ["n1", "n2", "n3", "n4", "n5"];

function confirmed(self: string, answers: Record<string, readonly string[]>): boolean {
  return isConfirmed({ self, founders: FOUNDERS, confirmations: new Map(Object.entries(answers)) });
}

test("an empty member founds a cluster only with a majority of empty founders", () => {
  assert.equal(confirmed("n1", {}), false);
  assert.equal(confirmed("n1", { n2: [] }), false);
  assert.equal(confirmed("n1", { n2: [], n9: [] }), false, "n9 is no founder");
  assert.equal(confirmed("n1", { n2: [], n3: [] }), true);
});

test("the only founder needs no confirmation", () => {
  assert.ok(isConfirmed({ self: "n1", founders: ["n1"], confirmations: new Map() }));
});

test("once a member with data has answered, the voters of its cluster decide instead of the founders", () => {
  const voters = ["n1", "n2", "n6", "n7", "n8"];
  assert.equal(confirmed("n1", { n2: voters, n3: [], n4: [] }), false);
  assert.equal(confirmed("n1", { n2: voters, n6: voters }), true);
  assert.equal(confirmed("n9", { n2: voters, n6: voters }), false, "n9 is no voter");
});

test("exactly half of the voters are no majority, because the other half could confirm another disk", () => {
  const voters = ["n1", "n2", "n3", "n4"];
  assert.equal(confirmed("n1", { n2: voters }), false);
  assert.equal(confirmed("n1", { n2: voters, n3: voters }), true);
  assert.equal(isConfirmed({ self: "n1", founders: ["n1", "n2"], confirmations: new Map() }), false);
});

test("if the members that answered list different voters, a majority of each list must confirm", () => {
  assert.equal(confirmed("n1", { n2: ["n1", "n2", "n3"], n6: ["n6", "n7", "n8"] }), false);
  assert.equal(confirmed("n1", { n2: ["n2"] }), true, "the only voter of a running cluster is its majority");
});
