/**
 * Switches between engines under faults: crashes with torn writes, lost and duplicated messages, partitions, old
 * snapshots.
 */

import { test } from "node:test";

import { NO_FAULTS, randomFaults } from "../conformance/test-cluster.ts";
import { expect } from "../conformance/engine.ts";
import { ENGINE_NAMES, MovingCluster } from "./harness.fixture.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 24);
const THREE = ["a", "b", "c"] as const;
const FIVE = ["a", "b", "c", "d", "e"] as const;

for (const first of ENGINE_NAMES) {
  test(`a log that begins on ${first} switches to another engine and back without losing a request`, () => {
    const cluster = new MovingCluster(first, { seed: 1, nodes: THREE, conditions: NO_FAULTS });
    const { random } = cluster.simulation;
    cluster.until("a leader is found", cluster.recoveryMs, () => cluster.leader !== undefined);
    for (const number of [2, 3, 4]) {
      for (let i = 0; i < 40; i++) {
        if (i === 20) cluster.move();
        if (random.chance(1, 3)) cluster.read(cluster.anyNode(), "linearizable");
        else cluster.write(cluster.anyNode());
        cluster.run(random.below(20));
      }
      cluster.allIn(number);
    }
    cluster.checkFinalState();
    const { asked, acknowledged } = cluster.history;
    expect(acknowledged === asked, `all of ${asked} writes are answered, not ${acknowledged}`);
  });
}

// Zab is left out. Its election does not start with a timeout, and it deliberately waits for better candidates.
for (const engine of ["raft", "paxos"]) {
  test(`the first candidate of a new log on ${engine} leads before another node campaigns`, () => {
    const cluster = new MovingCluster(engine, { seed: 1, nodes: THREE, conditions: NO_FAULTS });
    cluster.run(50);
    expect(cluster.leader === "a", `the leader is ${cluster.leader}`);
  });
}

/**
 * Each engine switch, with the longest pause in milliseconds that it may cause. Messages take up to 5 ms here, and
 * disks up to 2 ms. Zab takes longest, because it waits for better candidates and then needs discovery and
 * synchronisation.
 */
const MOVES = [
  ["raft", "paxos", 50],
  ["paxos", "raft", 50],
  ["zab", "raft", 50],
  ["zab", "paxos", 50],
  ["raft", "zab", 250],
  ["paxos", "zab", 250],
] as const;

for (const [first, to, boundMs, leaseReads] of MOVES.flatMap(([from, to, ms]) => [
  [from, to, ms, false] as const,
  [from, to, ms, true] as const,
])) {
  const leases = leaseReads ? " under leases" : "";
  test(`a switch from ${first} to ${to}${leases} stops writes for no longer than an uncontested election`, (t) => {
    const pauses = Array.from({ length: Math.min(SEEDS, 8) }, (_, i) => pauseOfMove(i + 1));
    t.diagnostic(`${pauses.join(", ")} ms of virtual time between two acknowledged writes`);
    const longest = Math.max(...pauses);
    expect(longest < boundMs, `${longest} ms without an acknowledged write`);
  });

  function pauseOfMove(seed: number): number {
    const setting = { seed, nodes: THREE, conditions: NO_FAULTS };
    const cluster = new MovingCluster(first, setting, { between: [to], leaseReads });
    cluster.until("a leader is found", cluster.recoveryMs, () => cluster.leader !== undefined);
    cluster.run(cluster.recoveryMs);
    let acknowledged = 0;
    let lastMs = cluster.simulation.now;
    let pauseMs = 0;
    for (let i = 0; i < 600; i++) {
      if (i === 300) cluster.move();
      cluster.write(THREE[i % 3]!);
      cluster.run(1);
      if (cluster.history.acknowledged === acknowledged) continue;
      ({ acknowledged } = cluster.history);
      pauseMs = Math.max(pauseMs, cluster.simulation.now - lastMs);
      lastMs = cluster.simulation.now;
    }
    cluster.allIn(2);
    cluster.checkFinalState();
    return pauseMs;
  }
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`switches under faults neither lose nor repeat commands (seed ${seed})`, () => {
    const nodes = seed % 3 === 0 ? FIVE : THREE;
    // Checkpoints of different sizes and almost no log, so that a restarted node needs a snapshot.
    const replica = { checkpointBytes: [150, 600, 1 << 20][seed % 3]!, keepBytes: 1 };
    const first = ENGINE_NAMES[seed % ENGINE_NAMES.length]!;
    const leaseReads = seed % 2 === 0;
    const setting = { seed, nodes, conditions: randomFaults(seed), replica };
    const cluster = new MovingCluster(first, setting, { leaseReads });
    const { random } = cluster.simulation;
    for (let i = 0; i < 250; i++) {
      const node = cluster.anyNode();
      if (random.chance(1, 3)) cluster.read(node, leaseReads ? "lease" : "linearizable");
      else cluster.write(node);
      if (random.chance(1, 15)) cluster.move(node);
      cluster.injectFault();
      cluster.run(random.below(80));
    }
    cluster.endFaults();
    cluster.moveSurely();
    cluster.checkFinalState();
    cluster.allIn(cluster.newest);
  });
}
