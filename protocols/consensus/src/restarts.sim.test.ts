/**
 * A leader transfers leadership and crashes before its last entries are durable. After the restart
 * it catches up with its successor, which already had these entries.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { NO_FAULTS, SeededChoices, Simulation } from "@quorate/lab";

import { leaderOf, logs, type Logs } from "./log-harness.fixture.ts";
import type { LogVocabulary, OrderedLog } from "./log/ordered-log.ts";

const VOTERS = ["a", "b", "c"] as const;
const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 32);

/**
 * Makes a node handle all waiting messages before it becomes idle, like a real node whose process was not scheduled for
 * a while.
 */
class OneTurn extends SeededChoices {
  override busy(): boolean {
    return true;
  }
}

for (const [name, create] of Object.entries(logs)) {
  test(`${name}: a leader that transfers leadership and restarts catches up with the others`, () => {
    for (let seed = 1; seed <= SEEDS; seed++) catchesUp(() => create(VOTERS), seed);
  });
}

function catchesUp(create: () => OrderedLog<LogVocabulary>, seed: number): void {
  const choices = new OneTurn(seed, { ...NO_FAULTS, latencyMs: [1, 1], syncMs: [1, 1] });
  const simulation: Logs = new Simulation({ seed, nodes: VOTERS, create, choices });
  simulation.runFor(10_000);
  const old = leaderOf(simulation, VOTERS);
  for (let number = 0; number < 3; number++) {
    simulation.request(old, { type: "propose", data: new Uint8Array(3) });
    simulation.runFor(50);
  }
  simulation.request(old, { type: "transfer", to: undefined });
  simulation.runFor(seed % 16);
  simulation.crash(old);
  simulation.start(old);
  simulation.runFor(20_000);
  const known = VOTERS.map((node) => simulation.process(node)?.commitIndex);
  assert.equal(new Set(known).size, 1, `seed ${seed}: they have ${known.join(", ")} entries`);
}
