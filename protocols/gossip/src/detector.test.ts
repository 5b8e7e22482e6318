/** Guarantees of every failure detector: eventual completeness, and accuracy without faults. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeId, Process, Vocabulary } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { lan } from "./swim/config.ts";
import type { FailureDetector } from "./detector.ts";
import { PHI_DEFAULTS, PhiAccrual } from "./phi/phi.ts";
import { plainWire } from "./plain-wire.ts";
import { aliveMembers } from "./swim/member-table.ts";
import { Swim } from "./swim/swim.ts";

const NODES: readonly NodeId[] = ["a", "b", "c", "d", "e", "f"];

type Detector<V extends Vocabulary> = Process<V> & FailureDetector;

function conforms<V extends Vocabulary>(title: string, create: (name: NodeId) => Detector<V>): void {
  const open = () => new Simulation<V, Detector<V>>({ seed: 1, nodes: NODES, create, latencyMs: [1, 20] });
  const opinions = (simulation: Simulation<V, Detector<V>>, about: NodeId) =>
    new Set(NODES.filter((node) => node !== about).flatMap((node) => simulation.process(node)?.opinionOf(about) ?? []));

  test(`${title}: without faults all nodes are always present`, () => {
    const simulation = open();
    for (let i = 0; i < 120; i++) {
      simulation.runFor(1000);
      for (const about of NODES) assert.deepEqual(opinions(simulation, about), new Set(["present"]));
    }
  });

  test(`${title}: all nodes detect a crash eventually, and suspect no other node`, () => {
    const simulation = open();
    simulation.runFor(60_000);
    simulation.crash("c");
    simulation.runFor(60_000);
    assert.deepEqual(opinions(simulation, "c"), new Set(["gone"]));
    for (const about of ["a", "b", "d"]) assert.deepEqual(opinions(simulation, about), new Set(["present"]));
  });

  test(`${title}: a restarted node is present again`, () => {
    const simulation = open();
    simulation.runFor(60_000);
    simulation.crash("c");
    simulation.runFor(60_000);
    simulation.start("c");
    simulation.runFor(60_000);
    assert.deepEqual(opinions(simulation, "c"), new Set(["present"]));
  });

  test(`${title}: there is no opinion about an unknown node`, () => {
    const simulation = open();
    simulation.runFor(1000);
    assert.equal(simulation.process("a")!.opinionOf("x"), "unknown");
  });
}

conforms(
  "SWIM",
  (name) =>
    new Swim({ ...lan({ name, wire: plainWire, initialMembers: aliveMembers(NODES) }), gossipToTheDeadMs: 600_000 }),
);
conforms("phi accrual", () => new PhiAccrual({ ...PHI_DEFAULTS, peers: NODES }));
