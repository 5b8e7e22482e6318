/**
 * Runs clusters of bare logs, without a state machine on top, while injecting faults and checking invariants. Used by
 * simulations and mutation tests.
 */

import assert from "node:assert/strict";

import type { NodeId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import type { LogVocabulary, OrderedLog } from "./log/ordered-log.ts";

/** A log to test. */
export interface SimulatedLog<L extends LogVocabulary, P extends OrderedLog<L>> {
  /** @param voters - Three or five voters, depending on the seed. */
  create(seed: number, voters: readonly NodeId[]): P;
  /** A learner with a disk that may be wiped at any time. Not every engine supports that. */
  readonly learner?: NodeId;
  /** @param recovered - Returns a node as it would recover from its disk now. */
  checker(recovered: (node: NodeId) => P): { check(nodes: readonly (readonly [NodeId, P])[]): string | undefined };
  dataAt(log: P, index: number): Uint8Array;
}

function command(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/**
 * Creates a simulation with faults. Different seeds get different faults and settings, because one kind of fault can
 * hide the bugs that another would reveal.
 */
function simulationWithFaults<L extends LogVocabulary, P extends OrderedLog<L>>(
  subject: SimulatedLog<L, P>,
  seed: number,
  voters: readonly NodeId[],
): Simulation<L, P> {
  const { learner } = subject;
  return new Simulation<L, P>({
    seed,
    nodes: learner === undefined ? voters : [...voters, learner],
    create: () => subject.create(seed, voters),
    latencyMs: [1, [5, 40, 300][seed % 3]!],
    lossPermille: [0, 20, 200][(seed >> 1) % 3]!,
    duplicatePermille: [0, 50][(seed >> 2) % 2]!,
    syncMs: [1, [2, 60][(seed >> 3) % 2]!],
    hints: seed % 2 === 1,
    freeze: true,
  });
}

/**
 * Runs one simulation with proposals, leadership transfers, crashes, wipes of a learner's disk and partitions, followed
 * by a phase without faults.
 * @throws if an invariant is violated.
 */
export function play<L extends LogVocabulary, P extends OrderedLog<L>>(
  subject: SimulatedLog<L, P>,
  seed: number,
): void {
  const voters = ["a", "b", "c", "d", "e"].slice(0, seed % 2 === 0 ? 3 : 5);
  const simulation = simulationWithFaults(subject, seed, voters);
  const { learner } = subject;
  const everyone = learner === undefined ? voters : [...voters, learner];
  const { random } = simulation;
  const checker = subject.checker((node) => simulation.recovered(node));
  const up = () =>
    everyone.flatMap((id) => {
      const log = simulation.process(id);
      return log === undefined ? [] : [[id, log] as const];
    });
  const committed = new Map<number, string>();
  for (let i = 0; i < 250; i++) {
    const node = everyone[random.below(everyone.length)]!;
    if (simulation.process(node) === undefined) {
      if (node === learner && random.chance(1, 2)) simulation.wipe(node);
      simulation.start(node);
    } else if (random.chance(1, 25)) simulation.crash(node);
    else if (random.chance(1, 40)) simulation.request(node, { type: "transfer", to: undefined }, () => {});
    else {
      const data = `x${i}`;
      simulation.request(node, { type: "propose", data: command(data) }, (response) => {
        if (response.type === "committed") committed.set(response.index, data);
      });
    }
    // Crashes a node directly after a response, when its latest records may not be durable.
    if (seed % 5 === 0 && random.chance(1, 10) && simulation.process(node) !== undefined) {
      simulation.crash(node);
    }
    if (random.chance(1, 30)) simulation.partition(voters.filter(() => random.chance(1, 2)));
    if (random.chance(1, 60)) simulation.sever(node, voters[random.below(voters.length)]!);
    if (random.chance(1, 20)) simulation.heal();
    const until = simulation.now + random.below(80);
    while (simulation.now < until && simulation.step()) assert.equal(checker.check(up()), undefined);
  }
  simulation.heal();
  for (const id of everyone) if (simulation.process(id) === undefined) simulation.start(id);
  recover(simulation);
  assert.equal(checker.check(up()), undefined);
  const logs = up().map(([, log]) => log);
  const leaders = logs.filter(({ role }) => role === "leader");
  assert.equal(leaders.length, 1, "once the faults stop, one leader remains");
  for (const log of logs) {
    assert.equal(log.commitIndex, leaders[0]!.commitIndex, "and all logs are equal");
    for (const [index, data] of committed) {
      assert.deepEqual(subject.dataAt(log, index), command(data), "nothing acknowledged is lost");
    }
  }
}

/**
 * Lets the cluster recover after the crashes and partitions have ended. It first runs for a minute in which links still
 * lose messages, and then without any fault.
 *
 * While messages are lost, a leader may lose its quorum at any time. So in the second half of that minute, the logs
 * only have to agree 80% of the time.
 */
function recover<L extends LogVocabulary, P extends OrderedLog<L>>(simulation: Simulation<L, P>): void {
  // Limit the number of steps. All nodes retry within seconds, so a run that exceeds the limit is in a livelock.
  const budget = simulation.steps + 200_000;
  const runFor = (ms: number, onStep: () => void = () => {}): void => {
    const until = simulation.now + ms;
    while (simulation.now < until && simulation.steps < budget && simulation.step()) onStep();
    assert.ok(simulation.steps < budget, "a healed run ends within its steps: there is no livelock");
  };
  runFor(30_000);
  let agreedMs = 0;
  let last = { atMs: simulation.now, agrees: agree(simulation.processes) };
  runFor(30_000, () => {
    if (last.agrees) agreedMs += simulation.now - last.atMs;
    last = { atMs: simulation.now, agrees: agree(simulation.processes) };
  });
  assert.ok(agreedMs > 24_000, `one leader and equal logs for only ${agreedMs} ms of 30 s with losses`);
  simulation.choices.calm();
  runFor(10_000);
}

function agree<L extends LogVocabulary>(logs: readonly OrderedLog<L>[]): boolean {
  const [leader, rival] = logs.filter(({ role }) => role === "leader");
  return rival === undefined && logs.every(({ commitIndex }) => commitIndex === leader?.commitIndex);
}

/** A summary of a run, which must be the same for the same seed. */
export function outcome<L extends LogVocabulary, P extends OrderedLog<L>>(
  subject: SimulatedLog<L, P>,
  seed: number,
): unknown {
  const simulation = simulationWithFaults(subject, seed, ["a", "b", "c"]);
  for (let i = 0; i < 50; i++) {
    simulation.request("abc"[i % 3]!, { type: "propose", data: command(`x${i}`) }, () => {});
    simulation.runFor(20);
  }
  return [simulation.steps, simulation.processes.map(({ term, lastIndex }) => [term, lastIndex])];
}
