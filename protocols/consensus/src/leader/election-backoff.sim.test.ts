/**
 * Tests that slow members keep a leader, and that the longer timeouts which allow this do no harm elsewhere (log-L12).
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { ENGINE_NAMES, SimulatedGroup } from "../simulated-group.fixture.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 12);
const STEP_MS = 50;
/** The longest failover with the default timeouts, unless a vote is split more than once. */
const FAILOVER_MS = 2500;

/**
 * Lets each member run for a twentieth of the time, and stand still for 0.5 to 1.4 s in between, while one command
 * after the other is written. Returns how many were executed, and for which share of the time a member was the leader.
 */
function starve(group: SimulatedGroup, random: Random, durationMs: number): { writes: number; ledShare: number } {
  const { simulation, nodes } = group;
  const waits = nodes.map(() => random.below(20));
  let [writes, ledMs] = [0, 0];
  let write = group.write(nodes[0]!);
  for (let ms = 0; ms < durationMs; ms += STEP_MS) {
    nodes.forEach((node, at) => {
      if (waits[at]!-- > 0) return simulation.pause(node);
      waits[at] = 10 + random.below(19);
      simulation.resume(node);
    });
    simulation.runFor(STEP_MS);
    if (nodes.some((node) => group.at(node).log.role === "leader")) ledMs += STEP_MS;
    if (!write.isExecuted) continue;
    writes++;
    write = group.write(nodes[0]!);
  }
  for (const node of nodes) simulation.resume(node);
  return { writes, ledShare: ledMs / durationMs };
}

/** Pauses the leader, and returns whether the others replace it as quickly as a new cluster would. */
function failsOverQuickly(group: SimulatedGroup): boolean {
  const { leader, simulation, nodes } = group;
  simulation.pause(leader);
  const write = group.write(nodes.find((node) => node !== leader)!);
  simulation.runFor(FAILOVER_MS);
  return write.isExecuted;
}

for (const engine of ENGINE_NAMES) {
  test(`on ${engine}, members that get only 5% of the processor time keep a leader, in ${SEEDS} runs`, () => {
    for (let seed = 0; seed < SEEDS; seed++) {
      const group = new SimulatedGroup(engine, { seed, nodes: ["a", "b", "c", "d", "e"].slice(0, 3 + (seed % 3)) });
      const random = new Random(seed);
      starve(group, random, 60_000);
      const { writes, ledShare } = starve(group, random, 180_000);
      assert.ok(
        writes >= 25 && ledShare > 0.8,
        `seed ${seed}: ${writes} writes, and a leader for ${ledShare} of the time`,
      );
      group.simulation.runFor(180_000);
      assert.ok(failsOverQuickly(group), `seed ${seed}: the timeout shrinks again`);
    }
  });

  test(`on ${engine}, a leader is elected although a round trip takes four election timeouts`, () => {
    const group = new SimulatedGroup(engine, { latencyMs: [950, 1050] });
    const write = group.write("a");
    group.simulation.runFor(90_000);
    assert.ok(write.isExecuted);
  });

  test(`on ${engine}, the timeout does not grow while the quorum is lost`, () => {
    const group = new SimulatedGroup(engine, { nodes: ["a", "b", "c", "d", "e"] });
    const { simulation } = group;
    simulation.crash("e");
    simulation.partition(["a", "b"]);
    simulation.runFor(60_000);
    simulation.heal();
    const write = group.write("a");
    simulation.runFor(FAILOVER_MS);
    assert.ok(write.isExecuted && failsOverQuickly(group));
  });
}
