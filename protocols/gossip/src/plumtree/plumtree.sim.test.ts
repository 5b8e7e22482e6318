import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import type { BroadcastVocabulary } from "./messages.ts";
import { Plumtree, PLUMTREE_DEFAULTS } from "./plumtree.ts";

interface Counts {
  /** For each message, the nodes that have delivered it. */
  readonly delivered: Map<string, Set<string>>;
  redundant: number;
  hopsMax: number;
}

interface Overlay {
  readonly simulation: Simulation<BroadcastVocabulary, Plumtree>;
  readonly names: readonly string[];
  readonly counts: Counts;
}

function grow(nodes: number, seed: number, lossPermille = 0): Overlay {
  const names = Array.from({ length: nodes }, (_, i) => `n${i}`);
  const counts: Counts = { delivered: new Map(), redundant: 0, hopsMax: 0 };
  const simulation = new Simulation<BroadcastVocabulary, Plumtree>({
    seed,
    nodes: names,
    create: () => new Plumtree(),
    latencyMs: [1, 20],
    lossPermille,
    hints: seed % 2 === 0,
    onNote: (_node, note) => {
      if (note.type === "redundant") counts.redundant++;
    },
    onOutput: (node, { id, hops }) => {
      const nodes = counts.delivered.get(id) ?? new Set<string>();
      assert.ok(!nodes.has(node), `gossip-P1: ${node} delivered ${id} twice`);
      counts.delivered.set(id, nodes.add(node));
      counts.hopsMax = Math.max(counts.hopsMax, hops);
    },
  });
  for (const [i, name] of names.entries()) {
    if (i === 0) continue;
    // Each node joins through a member that joined earlier, as in the paper.
    simulation.request(name, { type: "join", contact: names[Math.floor(i / 2)]! }, () => {});
    simulation.runFor(10);
  }
  simulation.runFor(30_000);
  return { simulation, names, counts };
}

function broadcast({ simulation, counts }: Overlay, from: string, id: string, waitMs = 3000): number {
  simulation.request(from, { type: "broadcast", id, payload: Uint8Array.of(1, 2, 3) }, () => {});
  simulation.runFor(waitMs);
  return counts.delivered.get(id)?.size ?? 0;
}

test("links are symmetric, views are bounded, and the overlay is connected", () => {
  const { simulation, names } = grow(120, 1);
  for (const name of names) {
    const { active, passive } = simulation.process(name)!.view;
    assert.ok(active.size >= 1 && active.size <= PLUMTREE_DEFAULTS.view.activeMax);
    assert.ok(passive.size <= PLUMTREE_DEFAULTS.view.passiveMax);
    assert.ok(!active.has(name) && !passive.has(name));
    for (const node of active.keys()) {
      assert.ok(!passive.has(node), "no node is in both views");
      assert.ok(simulation.process(node)!.view.active.has(name), `${node} and ${name} are neighbours`);
    }
    const { eager, lazy } = simulation.process(name)!;
    assert.deepEqual([...eager, ...lazy].toSorted(), [...active.keys()].toSorted());
  }
  const reached = new Set(["n0"]);
  for (const name of reached) for (const node of simulation.process(name)!.view.active.keys()) reached.add(node);
  assert.equal(reached.size, names.length);
});

test("a node with room for a neighbour does not ask without pause while all other views are full", () => {
  let requests = 0;
  const simulation = new Simulation<BroadcastVocabulary, Plumtree>({
    seed: 1,
    // Seven nodes cannot have five neighbours each.
    nodes: ["a", "b", "c", "d", "e", "f", "g"],
    create: () => new Plumtree(),
    latencyMs: [1, 2],
    observer: {
      sent(_from, _to, message) {
        if (message.type === "view" && message.message.type === "neighbour") requests++;
      },
    },
  });
  for (const node of "bcdefg") simulation.request(node, { type: "join", contact: "a" }, () => {});
  simulation.runFor(60_000);
  assert.ok(requests < 200, `${requests} requests`);
});

test("every node delivers every message once, and few payloads are soon received twice", () => {
  const overlay = grow(150, 2);
  for (let i = 0; i < 10; i++) assert.equal(broadcast(overlay, "n7", `warm ${i}`), 150);
  const before = overlay.counts.redundant;
  for (let i = 0; i < 20; i++) assert.equal(broadcast(overlay, "n7", `m${i}`), 150);
  const redundancy = (overlay.counts.redundant - before) / (20 * 149);
  assert.ok(redundancy < 0.05, `redundancy is ${redundancy}`);
});

// With 5 % of all packets lost, a tree alone would miss some nodes with nearly every message. Ids can be lost too, so a
// rare miss remains.
test("IHAVE and GRAFT repair the loss of payloads", () => {
  let incomplete = 0;
  for (let seed = 0; seed < 20; seed++) {
    const overlay = grow(60, seed, 50);
    for (let i = 0; i < 20; i++) incomplete += Number(broadcast(overlay, `n${i}`, `m${i}`, 5000) < 60);
  }
  assert.ok(incomplete <= 8, `${incomplete} of 400 messages have missed a node`);
});

for (const share of [30, 60, 80]) {
  test(`after ${share} % of the nodes fail at once, the others reach each other again`, () => {
    const overlay = grow(200, 4 + share);
    broadcast(overlay, "n1", "before");
    const { simulation, names } = overlay;
    const gone = new Set(names.filter((_, i) => (i * 37) % 100 < share && i !== 1));
    for (const name of gone) simulation.crash(name);
    simulation.runFor(30_000);
    const alive = names.length - gone.size;
    for (let i = 0; i < 5; i++) {
      const reached = broadcast(overlay, "n1", `after ${i}`, 5000);
      if (i >= 2) assert.ok(reached >= alive * 0.99, `${reached} of ${alive}`);
    }
  });
}

test("a payload that is too long is refused, and a message is broadcast once", () => {
  const { simulation, counts } = grow(3, 5);
  const answers: string[] = [];
  const ask = (id: string, length: number) =>
    simulation.request("n0", { type: "broadcast", id, payload: new Uint8Array(length) }, ({ type }) =>
      answers.push(type),
    );
  ask("long", PLUMTREE_DEFAULTS.payloadBytes + 1);
  ask("x", 10);
  ask("x", 10);
  simulation.runFor(1000);
  assert.deepEqual(answers, ["refused", "done", "done"]);
  assert.equal(counts.delivered.get("x")?.size, 3);
});

test("stored payloads and ids are bounded", () => {
  const small = new Plumtree({ ...PLUMTREE_DEFAULTS, keptBytes: 100, seenMax: 20 });
  const simulation = new Simulation<BroadcastVocabulary, Plumtree>({ seed: 1, nodes: ["a"], create: () => small });
  for (let i = 0; i < 50; i++) {
    simulation.request("a", { type: "broadcast", id: `${i}`, payload: new Uint8Array(30) }, () => {});
  }
  simulation.runFor(10);
  assert.deepEqual(small.stored, { ids: 20, payloads: 3, bytes: 90 });
});

test("gossip-P3: without faults, every message arrives, although many senders keep changing the tree", () => {
  for (let seed = 0; seed < 20; seed++) {
    const overlay = grow(3 + (seed % 4), seed);
    const { simulation, names, counts } = overlay;
    const random = new Random(seed);
    for (let i = 0; i < 400; i++)
      broadcast(overlay, names[random.below(names.length)]!, `m${i}`, [0, 0, 10, 150][random.below(4)]);
    simulation.runFor(10_000);
    const lost = [...counts.delivered].filter(([, nodes]) => nodes.size < names.length).map(([id]) => id);
    assert.deepEqual(lost, [], `seed ${seed}`);
  }
});

test("the sides of a partition find each other again if each node keeps joining a random one", () => {
  for (let seed = 0; seed < 5; seed++) {
    const overlay = grow(6, seed);
    const { simulation, names } = overlay;
    const random = new Random(seed);
    simulation.partition(names.slice(0, 3));
    simulation.runFor(120_000);
    simulation.heal();
    for (let round = 0; round < 3; round++) {
      for (const name of names) simulation.request(name, { type: "join", contact: names[random.below(6)]! }, () => {});
      simulation.runFor(30_000);
    }
    assert.equal(broadcast(overlay, "n0", "after"), 6, `seed ${seed}`);
  }
});
