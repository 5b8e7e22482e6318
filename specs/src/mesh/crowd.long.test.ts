import assert from "node:assert/strict";
import { test } from "node:test";

import { collectionOf } from "@quorate/mesh";

import { MeshCrowd } from "./crowd.ts";

const VISITS = collectionOf("counter", "visits");
const ROOM = collectionOf("presence", "room");

const SIZE = 1000;

test("a counter on 1,000 members stays exact through crashes, a partition and pruning", () => {
  const crowd = new MeshCrowd(SIZE, 40_000);
  const { nodes, simulation } = crowd;
  const count = (from: number, to: number): void => {
    for (const node of nodes.slice(from, to)) {
      crowd.request(node, { type: "increment", collection: VISITS, amount: 1 });
      crowd.request(node, { type: "write", collection: ROOM, key: node, value: "0" });
    }
  };
  crowd.runUntil("all have joined", ({ members }) => members.size === SIZE);
  count(0, 40);
  crowd.runUntil("all have counted", ({ replica }) => replica.store.count(VISITS) === 40);

  for (const node of nodes.slice(10, 20)) simulation.crash(node);
  crowd.runUntil("the crashes are detected", ({ members }) => members.size === SIZE - 10);
  for (const node of nodes.slice(10, 15)) crowd.start(node);
  count(10, 15);
  crowd.runUntil("the new members have counted", ({ replica }) => replica.store.count(VISITS) === 45);

  simulation.partition(nodes.slice(20, 30));
  count(20, 40);
  simulation.runFor(10_000);
  assert.equal(simulation.process(nodes[0]!)!.replica.store.count(VISITS), 55);
  simulation.heal();

  // There have been 45 actors (one for each start of a member). The 10 that crashed must be pruned, which leaves 35.
  crowd.runUntil("all have pruned", ({ replica }) => replica.actors.length === 35);
  crowd.runUntil("all know each other", ({ members }) => members.size === SIZE - 5);
  crowd.runUntil("all have the writes of both sides", ({ replica: { store } }) => {
    return store.count(VISITS) >= 65 && store.size(ROOM) === 35;
  });
  for (const { replica } of crowd.members) {
    assert.equal(replica.store.count(VISITS), 65);
    assert.equal(replica.store.size(ROOM), 35);
  }
});
