import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import { Fleet, type FleetVocabulary } from "./fleet.ts";

const NODES = ["a", "b", "c"];

test("a process that embeds two Maximum processes keeps the acknowledged versions of both", () => {
  for (let seed = 1; seed <= 30; seed++) {
    const simulation = new Simulation<FleetVocabulary, Fleet>({
      seed,
      nodes: NODES,
      create: (id) => new Fleet(NODES.filter((other) => other !== id)),
      latencyMs: [1, 50],
      lossPermille: 100,
      syncMs: [1, 20],
      freeze: true,
    });
    const { random } = simulation;
    const answered = { software: 0, settings: 0 };
    for (let i = 1; i <= 100; i++) {
      const node = NODES[random.below(NODES.length)]!;
      if (simulation.process(node) === undefined) simulation.start(node);
      else if (random.chance(1, 10)) simulation.crash(node);
      else {
        const request = { software: random.below(i), settings: 2 * random.below(i) };
        simulation.request(node, request, ({ software, settings }) => {
          answered.software = Math.max(answered.software, software);
          answered.settings = Math.max(answered.settings, settings);
        });
      }
      simulation.runFor(random.below(30));
    }
    for (const node of NODES) if (simulation.process(node) === undefined) simulation.start(node);
    simulation.runFor(5_000);
    assert.ok(answered.software > 0 && answered.settings > answered.software);
    for (const { software, settings } of simulation.processes) {
      assert.ok(software.value >= answered.software);
      assert.ok(settings.value >= answered.settings);
    }
  }
});
