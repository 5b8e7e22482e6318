/**
 * A leader is paused while another one is elected. When it resumes, it gets reports that members have installed
 * snapshots (replica-S7). Those members now follow the new leader, so the old leader must not count the reports towards
 * a commit.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { NO_FAULTS, SeededChoices, Simulation } from "@quorate/lab";

import { leaderOf, type Logs, logs } from "./log-harness.fixture.ts";
import type { LogOutput } from "./log/ordered-log.ts";

const VOTERS = ["a", "b", "c", "d", "e"] as const;
const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 16);

for (const [name, create] of Object.entries(logs)) {
  test(`${name}: a late snapshotSent report does not make a deposed leader commit entries after a new leader was elected`, () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const decided = new Decided();
      const simulation: Logs = new Simulation({
        seed,
        nodes: VOTERS,
        create: () => create(VOTERS),
        choices: new SeededChoices(seed, { ...NO_FAULTS, latencyMs: [1, 5], syncMs: [1, 2] }),
        onOutput: (_node, output) => decided.take(output),
      });
      wake(simulation);
    }
  });
}

/**
 * Pauses a leader that has an uncommitted entry. When it resumes after being replaced, it is told that members have
 * installed snapshots.
 */
function wake(simulation: Logs): void {
  const propose = (node: string, count: number, byte: number): void => {
    for (let i = 0; i < count; i++) {
      simulation.request(node, { type: "propose", data: Uint8Array.of(byte, i) });
    }
  };
  simulation.runFor(10_000);
  const old = leaderOf(simulation, VOTERS);
  const [friend, ...others] = VOTERS.filter((node) => node !== old);
  simulation.partition([old, friend!]);
  propose(old, 5, 1);
  simulation.runFor(10);
  simulation.pause(old);
  simulation.runFor(10_000);
  const successor = leaderOf(simulation, others);
  propose(successor, 5, 2);
  simulation.runFor(100);
  simulation.resume(old);
  assert.equal(simulation.process(old)?.role, "leader");
  for (const to of others) {
    const index = simulation.process(to)!.commitIndex;
    simulation.request(old, { type: "snapshotSent", to, index });
  }
  simulation.runFor(1000);
  simulation.heal();
  simulation.runFor(10_000);
  const known = VOTERS.map((node) => simulation.process(node)?.commitIndex);
  assert.equal(new Set(known).size, 1, `they have ${known.join(", ")} entries`);
}

/** The committed entries of all nodes, which must not contradict each other. */
class Decided {
  private readonly entries: string[] = [];

  take(output: LogOutput): void {
    if (output.type !== "committed") return;
    for (const [i, { data }] of output.entries.entries()) {
      const at: number = output.index + i;
      this.entries[at] ??= String(data);
      assert.equal(String(data), this.entries[at], `entry ${at}`);
    }
  }
}
