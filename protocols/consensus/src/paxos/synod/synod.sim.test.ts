/** Single-decree Paxos with crashes and a network that loses, duplicates and reorders messages. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import type { SynodVocabulary } from "./messages.ts";
import { Synod } from "./synod.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 40);

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`one value is chosen, and every request is answered with it (QUORATE_SEEDS=${seed}, seed ${seed})`, () => {
    const acceptors = ["a", "b", "c", "d", "e"].slice(0, seed % 2 === 0 ? 3 : 5);
    const answers: number[] = [];
    const proposed: number[] = [];
    const simulation = new Simulation<SynodVocabulary, Synod>({
      seed,
      nodes: acceptors,
      create: () => new Synod({ acceptors, retryMs: 100 }),
      latencyMs: [1, [5, 60][seed % 2]!],
      lossPermille: [0, 100, 300][seed % 3]!,
      duplicatePermille: [0, 100][(seed >> 1) % 2]!,
      syncMs: [1, [2, 40][(seed >> 2) % 2]!],
      freeze: true,
    });
    const { random } = simulation;
    const ask = (node: string, value: number): void => {
      proposed.push(value);
      simulation.request(node, Uint8Array.of(value), (chosen) => answers.push(chosen[0]!));
    };
    for (let i = 0; i < 30; i++) {
      const node = acceptors[random.below(acceptors.length)]!;
      if (simulation.process(node) === undefined) simulation.start(node);
      else if (random.chance(1, 3)) simulation.crash(node);
      else ask(node, i);
      if (random.chance(1, 6)) simulation.partition(acceptors.filter(() => random.chance(1, 2)));
      if (random.chance(1, 4)) simulation.heal();
      simulation.runFor(random.below(100));
    }
    simulation.heal();
    for (const id of acceptors) if (simulation.process(id) === undefined) simulation.start(id);
    for (const [i, id] of acceptors.entries()) ask(id, 100 + i);
    simulation.runFor(60_000);
    assert.ok(answers.length >= acceptors.length, "requests are answered once the faults stop");
    assert.equal(new Set(answers).size, 1, "synod-B3");
    assert.ok(proposed.includes(answers[0]!), "synod-B4");
  });
}

test("a value that was chosen before a crash of all nodes is chosen afterwards", () => {
  const acceptors = ["a", "b", "c"];
  const simulation = new Simulation<SynodVocabulary, Synod>({
    seed: 1,
    nodes: acceptors,
    create: () => new Synod({ acceptors, retryMs: 100 }),
  });
  const answers: number[] = [];
  simulation.request("a", Uint8Array.of(1), (chosen) => answers.push(chosen[0]!));
  simulation.runFor(1_000);
  for (const id of acceptors) simulation.crash(id);
  for (const id of acceptors) simulation.start(id);
  simulation.request("c", Uint8Array.of(2), (chosen) => answers.push(chosen[0]!));
  simulation.runFor(1_000);
  assert.deepEqual(answers, [1, 1]);
});
