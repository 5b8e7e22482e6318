import assert from "node:assert/strict";
import { test } from "node:test";

import { collectionOf } from "@quorate/mesh";

import { LargeMesh } from "./large-mesh.fixture.ts";

const VISITS = collectionOf("counter", "visits");
const ROOM = collectionOf("presence", "room");

const SIZE = 1000;

test("a counter on 1,000 members stays exact through crashes, a partition and pruning", () => {
  const mesh = new LargeMesh(SIZE, 40_000);
  const { nodes, simulation } = mesh;
  const count = (from: number, to: number): void => {
    for (const node of nodes.slice(from, to)) {
      mesh.request(node, { type: "increment", collection: VISITS, amount: 1 });
      mesh.request(node, { type: "write", collection: ROOM, key: node, value: "0" });
    }
  };
  mesh.runUntil("all have joined", ({ members }) => members.size === SIZE);
  count(0, 40);
  mesh.runUntil("all have counted", ({ replica }) => replica.store.count(VISITS) === 40);

  for (const node of nodes.slice(10, 20)) simulation.crash(node);
  mesh.runUntil("the crashes are detected", ({ members }) => members.size === SIZE - 10);
  for (const node of nodes.slice(10, 15)) mesh.start(node);
  count(10, 15);
  mesh.runUntil("the new members have counted", ({ replica }) => replica.store.count(VISITS) === 45);

  simulation.partition(nodes.slice(20, 30));
  count(20, 40);
  simulation.runFor(10_000);
  assert.equal(simulation.process(nodes[0]!)!.replica.store.count(VISITS), 55);
  simulation.heal();

  // There have been 45 actors (one for each start of a member). The 10 that crashed must be pruned, which leaves 35.
  mesh.runUntil("all have pruned", ({ replica }) => replica.actors.length === 35);
  mesh.runUntil("all know each other", ({ members }) => members.size === SIZE - 5);
  mesh.runUntil("all have the writes of both sides", ({ replica: { store } }) => {
    return store.count(VISITS) >= 65 && store.size(ROOM) === 35;
  });
  for (const { replica } of mesh.members) {
    assert.equal(replica.store.count(VISITS), 65);
    assert.equal(replica.store.size(ROOM), 35);
  }
});
