import assert from "node:assert/strict";
import { test } from "node:test";

import { ENGINE_NAMES, SimulatedGroup } from "../simulated-group.fixture.ts";
import { BUSY_MS } from "./busy-members.ts";

/** Lets members announce long work, and stops them until the returned function is called. */
function beginWork({ simulation }: SimulatedGroup, nodes: readonly string[]): () => void {
  for (const node of nodes) simulation.request(node, { type: "busy" });
  simulation.runFor(0);
  for (const node of nodes) simulation.pause(node);
  return () => nodes.forEach((node) => simulation.resume(node));
}

const leaderBesides = (group: SimulatedGroup, old: string) =>
  group.nodes.find((node) => node !== old && group.at(node).log.role === "leader");

for (const engine of ENGINE_NAMES) {
  test(`${engine}: members that have announced long work cause no election`, () => {
    const group = new SimulatedGroup(engine);
    const { leader, simulation, nodes } = group;
    const { term } = group.at(leader).log;
    for (const busy of [[leader], nodes.filter((node) => node !== leader), nodes]) {
      // The work begins at each phase of the leader's check for a quorum.
      for (let phase = 0; phase < 6; phase++) {
        const end = beginWork(group, busy);
        simulation.runFor(BUSY_MS - 1000);
        end();
        simulation.runFor(3000 + 90 * phase);
      }
      const write = group.write(leader);
      simulation.runFor(100);
      assert.deepEqual([write.isExecuted, group.leader, group.at(leader).log.term], [true, leader, term], busy.join());
    }
  });

  test(`${engine}: a leader whose work does not end is replaced`, () => {
    const group = new SimulatedGroup(engine);
    const { leader, simulation } = group;
    beginWork(group, [leader]);
    simulation.runFor(BUSY_MS + 3000);
    assert.notEqual(leaderBesides(group, leader), undefined);
  });

  test(`${engine}: a busy leader whose connections break is replaced at once`, () => {
    const isReplaced = (seed: number) => {
      const group = new SimulatedGroup(engine, { seed, hints: true });
      const { leader, simulation } = group;
      beginWork(group, [leader]);
      simulation.runFor(100);
      simulation.crash(leader);
      simulation.runFor(2000);
      return leaderBesides(group, leader) !== undefined;
    };
    // The simulator tells each member of a crash only in every second run.
    assert.ok(Array.from({ length: 12 }, (_, seed) => seed).some(isReplaced));
  });
}
