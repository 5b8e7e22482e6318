import assert from "node:assert/strict";
import { test } from "node:test";

import { InvariantChecker } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { gossipInvariants } from "./invariants.ts";
import { lan, local } from "./swim/config.ts";
import { plainWire } from "./plain-wire.ts";
import { serfDefaults } from "./serf/config.ts";
import { Serf } from "./serf/serf.ts";
import type { SerfOutput, SerfVocabulary } from "./serf/vocabulary.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 12);
const NODES = ["a", "b", "c", "d", "e", "f", "g"];

type SerfSimulation = Simulation<SerfVocabulary, Serf>;

function open(seed: number, onOutput: (node: string, output: SerfOutput) => void): SerfSimulation {
  const profile = seed % 2 === 0 ? lan : local;
  const checker = new InvariantChecker(gossipInvariants());
  return new Simulation<SerfVocabulary, Serf>({
    seed,
    nodes: NODES,
    create: (name) =>
      new Serf(
        serfDefaults(profile({ name, wire: plainWire }), {
          snapshot: true,
          reconnectMs: 5000,
          tags: { seed: `${seed}` },
        }),
      ),
    latencyMs: [1, [3, 40, 150][seed % 3]!],
    lossPermille: [0, 20, 100][(seed >> 1) % 3]!,
    duplicatePermille: [0, 50][(seed >> 2) % 2]!,
    freeze: true,
    observer: { output: onOutput, stepped: (node, process) => assert.equal(checker.stepped(node, process), undefined) },
  });
}

function run(simulation: SerfSimulation, durationMs: number): void {
  const until = simulation.now + durationMs;
  for (let steps = 0; simulation.now < until && simulation.step(); steps++) {
    assert.ok(steps < 400_000, "the step budget is spent: a livelock");
  }
}

/** Returns, for each node, the members that it considers alive. */
function views(simulation: SerfSimulation): readonly string[] {
  return NODES.map((id) =>
    NODES.map((other) => {
      const state = simulation.process(id)?.swim.members.get(other)?.state;
      return state === "alive" ? other : "-";
    }).join(""),
  );
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`membership recovers from crashes, partitions and losses (QUORATE_SEEDS=${seed}, seed ${seed})`, () => {
    /** Events that each node delivered between two restarts. */
    const delivered = new Map<string, Set<string>>();
    const starts = new Map<string, number>(NODES.map((id) => [id, 0]));
    const simulation = open(seed, (node, output) => {
      if (output.type !== "userEvent") return;
      const run = `${node}/${starts.get(node)}`;
      const seen = delivered.get(run) ?? new Set<string>();
      const { ltime, name } = output.event;
      assert.ok(!seen.has(`${ltime}/${name}`), `gossip-I7: ${run} delivered ${name} twice`);
      delivered.set(run, seen.add(`${ltime}/${name}`));
    });
    const { random } = simulation;
    for (const id of NODES.slice(1)) {
      simulation.request(id, { type: "join", addresses: ["a"], replay: true }, () => {});
    }
    run(simulation, 3000);
    for (let i = 0; i < 60; i++) {
      const id = NODES[random.below(NODES.length)]!;
      if (simulation.process(id) === undefined) {
        starts.set(id, starts.get(id)! + 1);
        simulation.start(id);
        simulation.request(id, { type: "join", addresses: NODES, replay: false }, () => {});
      } else if (random.chance(1, 8)) simulation.crash(id);
      else if (random.chance(1, 4)) {
        const name = `event ${i}`;
        const payload = new Uint8Array(random.below(200));
        simulation.request(id, { type: "userEvent", name, payload, coalesce: false }, () => {});
      } else if (random.chance(1, 6)) {
        simulation.request(id, { type: "setTags", tags: { round: `${i}` } }, () => {});
      }
      if (random.chance(1, 12)) simulation.partition(NODES.filter(() => random.chance(1, 2)));
      if (random.chance(1, 12)) simulation.sever(id, NODES[random.below(NODES.length)]!);
      if (random.chance(1, 6)) simulation.heal();
      run(simulation, random.below(3000));
    }
    simulation.heal();
    for (const id of NODES) {
      if (simulation.process(id) !== undefined) continue;
      starts.set(id, starts.get(id)! + 1);
      simulation.start(id);
    }
    // Make every node join again, because the cluster may have fallen apart. A node's earlier joins may all have
    // failed, and the other nodes may have restarted since.
    for (const id of NODES) {
      simulation.request(id, { type: "join", addresses: NODES, replay: false }, () => {});
    }
    // Packet loss continues and causes false suspicions, so wait for a moment at which no node is suspected.
    const all = NODES.join("");
    for (let i = 0; i < 60; i++) {
      run(simulation, 5000);
      if (i > 20 && views(simulation).every((view) => view === all)) break;
    }
    assert.deepEqual(
      views(simulation),
      NODES.map(() => all),
      "once the faults stop, all members are alive at each node",
    );
    const lists = simulation.processes.map((node) =>
      JSON.stringify(
        node
          .memberList()
          .map(({ name, status, tags }) => [name, status, tags] as const)
          .toSorted(([a], [b]) => (a < b ? -1 : 1)),
      ),
    );
    assert.equal(new Set(lists).size, 1, "and status and tags are the same");
  });
}

test("a crash is detected within the bounds of the profile, and no other member fails", () => {
  for (let seed = 1; seed <= 5; seed++) {
    const failed: [node: string, at: number][] = [];
    let now = () => 0;
    const simulation = open(2 * 3 * 4 * seed, (_node, output) => {
      if (output.type !== "members" || output.change !== "failed") return;
      for (const { name } of output.members) failed.push([name, now()]);
    });
    now = () => simulation.now;
    for (const id of NODES.slice(1)) {
      simulation.request(id, { type: "join", addresses: ["a"], replay: false }, () => {});
    }
    simulation.runFor(10_000);
    const crashedAt = simulation.now;
    simulation.crash("g");
    simulation.runFor(40_000);
    assert.equal(failed.length, 6);
    for (const [name, at] of failed) {
      assert.equal(name, "g");
      // Detection takes at least the shortest suspicion timeout. It takes at most a round of probes, one more probe,
      // and the longest suspicion timeout.
      assert.ok(at - crashedAt >= 4000 && at - crashedAt <= 6000 + 2000 + 24_000);
    }
  }
});

test("after a partition of any length all members are alive again", () => {
  const simulation = open(24, () => {});
  for (const id of NODES.slice(1)) {
    simulation.request(id, { type: "join", addresses: ["a"], replay: false }, () => {});
  }
  simulation.runFor(10_000);
  simulation.partition(["a", "b", "c"]);
  simulation.runFor(180_000);
  assert.deepEqual(views(simulation).slice(0, 1), ["abc----"]);
  simulation.heal();
  simulation.runFor(120_000);
  assert.deepEqual(
    views(simulation),
    NODES.map(() => NODES.join("")),
  );
});

test("a member that is paused for three seconds does not fail", () => {
  let failures = 0;
  const simulation = open(24, (_node, output) => {
    if (output.type === "members" && output.change === "failed") failures++;
  });
  for (const id of NODES.slice(1)) {
    simulation.request(id, { type: "join", addresses: ["a"], replay: false }, () => {});
  }
  simulation.runFor(10_000);
  for (const id of NODES.slice(1)) {
    simulation.sever(id, "a");
    simulation.sever("a", id);
  }
  simulation.runFor(3000);
  simulation.heal();
  simulation.runFor(30_000);
  assert.equal(failures, 0);
});

test("the same seed gives the same run", () => {
  const run = () => {
    const simulation = open(7, () => {});
    for (const id of NODES.slice(1)) {
      simulation.request(id, { type: "join", addresses: ["a"], replay: false }, () => {});
    }
    simulation.runFor(5000);
    simulation.crash("c");
    simulation.runFor(20_000);
    return [simulation.steps, simulation.processes.map((node) => [node.swim.states.self, node.swim.coordinate])];
  };
  assert.deepEqual(run(), run());
});
