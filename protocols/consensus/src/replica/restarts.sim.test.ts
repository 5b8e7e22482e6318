/**
 * A restarted member never shows an older state than it has shown (replica-S25), and knows what was committed
 * (replica-S26).
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeId } from "@quorate/kernel";

import { ENGINE_NAMES, SimulatedGroup } from "../simulated-group.fixture.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 30);

for (const engine of ENGINE_NAMES) {
  test(`on ${engine}, a member that restarts alone answers stale reads with all that was committed, and no local read`, () => {
    const group = new SimulatedGroup(engine);
    const { simulation } = group;
    for (let i = 0; i < 20; i++) group.write("a");
    simulation.runFor(1000);
    for (const survivor of group.nodes) {
      for (const node of group.nodes) simulation.crash(node);
      simulation.start(survivor);
      const [local, stale] = [group.read(survivor, "local"), group.read(survivor, "stale")];
      simulation.runFor(10_000);
      assert.deepEqual([local.length, stale.length], [undefined, 20]);
      for (const node of group.nodes) if (node !== survivor) simulation.start(node);
      simulation.runFor(5000);
      assert.equal(local.length, 20);
    }
  });

  test(`on ${engine}, a member that loses its quorum without a restart still answers local reads`, () => {
    const group = new SimulatedGroup(engine);
    group.write("a");
    group.simulation.runFor(1000);
    for (const node of ["b", "c"]) group.simulation.crash(node);
    group.simulation.runFor(10_000);
    const read = group.read("a", "local");
    group.simulation.runFor(1);
    assert.equal(read.length, 1);
  });

  test(`on ${engine}, a single member catches up by itself`, () => {
    const group = new SimulatedGroup(engine, { nodes: ["a"] });
    for (let i = 0; i < 20; i++) group.write("a");
    group.simulation.runFor(20);
    group.simulation.crash("a");
    group.simulation.start("a");
    const read = group.read("a", "local");
    group.simulation.runFor(1000);
    assert.equal(read.length, 20);
  });

  test(`on ${engine}, local reads after a restart still see the entries that a member served before they were on its disk`, () => {
    const group = new SimulatedGroup(engine);
    const { simulation, leader } = group;
    simulation.stall(leader);
    group.write(leader);
    simulation.runFor(100);
    const before = group.read(leader, "local");
    simulation.runFor(1);
    assert.equal(before.length, 1);
    simulation.crash(leader);
    simulation.release(leader);
    simulation.partition([leader]);
    simulation.start(leader);
    const [local, stale] = [group.read(leader, "local"), group.read(leader, "stale")];
    simulation.runFor(5000);
    assert.deepEqual([local.length, stale.length], [undefined, 0]);
    simulation.heal();
    simulation.runFor(5000);
    assert.equal(local.length, 1);
  });

  test(`on ${engine}, local reads never go back and stale reads see only committed commands, in ${SEEDS} runs with crashes`, () => {
    for (let seed = 1; seed <= SEEDS; seed++) playCrashes(new SimulatedGroup(engine, { seed }));
  });
}

function playCrashes(group: SimulatedGroup): void {
  const { simulation, nodes } = group;
  const { random } = simulation;
  const shown = new Map<NodeId, number>();
  /** The longest journal that any read has seen. */
  let longest: readonly string[] = [];
  const check = (node: NodeId, level: "local" | "stale", journal: readonly string[]): void => {
    const common = Math.min(journal.length, longest.length);
    assert.deepEqual(journal.slice(0, common), longest.slice(0, common));
    if (journal.length > common) longest = [...journal];
    if (level === "stale") return;
    assert.ok(journal.length >= (shown.get(node) ?? 0), `${node} goes back to ${journal.length}`);
    shown.set(node, journal.length);
  };
  for (let round = 0; round < 400; round++) {
    const node = nodes[random.below(nodes.length)]!;
    const level = random.chance(1, 3) ? "stale" : "local";
    if (!simulation.isUp(node)) simulation.start(node);
    else if (random.chance(1, 15)) simulation.crash(node);
    if (random.chance(1, 30)) simulation.partition([node]);
    if (random.chance(1, 10)) simulation.heal();
    group.write(node);
    group.read(node, level, (journal) => check(node, level, journal));
    simulation.runFor(random.below(100));
  }
  assert.ok(shown.size > 0, "some local reads are answered");
}
