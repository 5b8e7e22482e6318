import assert from "node:assert/strict";
import { test } from "node:test";

import { seedsProblem, Simulation } from "@quorate/lab";

import { testInvariants, testPlantedBugs } from "../trials.fixture.ts";
import { ShopReplica, type ShopVocabulary } from "./shop-replica.ts";
import { crdt } from "./subject.ts";

testInvariants(crdt, 40);
testPlantedBugs(crdt);

test("replicas with rare heartbeats get the time that they need to converge", () => {
  assert.equal(seedsProblem(crdt, 4, false, { heartbeatMs: 60_000 }), undefined);
});

test("a replica without peers still has its acknowledged edits after a restart", () => {
  const nodes = ["a"];
  const create = () => new ShopReplica(nodes, 200);
  const simulation = new Simulation<ShopVocabulary, ShopReplica>({ seed: 1, nodes, create });
  const empty = simulation.process("a")!.value;
  simulation.request("a", { type: "add", item: "milk" });
  simulation.runFor(1000);
  const edited = simulation.process("a")!.value;
  assert.notDeepEqual(edited, empty);
  simulation.crash("a");
  simulation.start("a");
  simulation.runFor(1000);
  assert.deepEqual(simulation.process("a")!.value, edited);
});
