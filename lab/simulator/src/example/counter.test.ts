import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import { Counter, type CounterVocabulary } from "./counter.ts";

test("the counter of the READMEs loses no acknowledged count", () => {
  // region: simulation
  const simulation = new Simulation<CounterVocabulary, Counter>({
    seed: 1,
    nodes: ["a"],
    create: () => new Counter(),
    syncMs: [1, 10],
  });
  let answered = 0;
  simulation.request("a", 5, (total) => (answered = total));
  simulation.runFor(100);
  simulation.request("a", 7, (total) => (answered = total));
  simulation.crash("a"); // The node crashes before the second record is durable.
  simulation.start("a");
  assert.equal(simulation.process("a")?.total, answered);
  // endregion
  assert.equal(answered, 5);
});
