/** Tests how replicas handle a command that takes three seconds of processor time. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import { Blobs } from "../blobs.fixture.ts";
import { type EngineName, virtualLog } from "../engines.ts";
import type { VirtualLogVocabulary } from "../virtual-log/messages.ts";
import { REPLICA_DEFAULTS } from "./config.ts";
import type { ReplicaRequest, ReplicaVocabulary } from "./messages.ts";
import { Replica } from "./replica.ts";
import { Slices, type Work } from "./slices.ts";
import type { Preview, SnapshotSink } from "./state-machine.ts";

const NODES = ["a", "b", "c"];
const SLICE_MS = 10;

/**
 * A state machine that runs each command without yielding. The command's first byte gives its duration, in units of `2
 * * SLICE_MS`.
 */
class Unsliced extends Blobs {
  workMs = 0;
  isUnfinished = false;
  slowness = 1;

  override apply(command: Uint8Array): number {
    return Slices.finish(Slices.begin(this.work(command)));
  }

  override snapshot() {
    assert.ok(!this.isUnfinished);
    return super.snapshot();
  }

  protected *work(command: Uint8Array): Work<number> {
    assert.ok(!this.isUnfinished);
    this.isUnfinished = true;
    for (let left = 2 * this.slowness * command[0]!; left > 0; left--) {
      this.workMs += SLICE_MS;
      yield;
    }
    this.isUnfinished = false;
    return super.apply(command);
  }
}

/**
 * A state machine that yields during long commands. It can predict the result of any queued command that is longer than
 * one byte.
 */
class Sliced extends Unsliced {
  applyInSlices(command: Uint8Array): number | Slices<number> {
    return Slices.begin(this.work(command));
  }

  preview(): Preview<number> {
    let { length } = this.blobs;
    return { next: (command) => (++length && command.length > 1 ? length : undefined) };
  }

  override install(state: SnapshotSink): void {
    this.isUnfinished = false;
    super.install(state);
  }
}

type Member = Replica<VirtualLogVocabulary, number>;
const machineOf = ({ machine }: Member) => machine as Unsliced; // `create` gives every member such a machine.

/** Applies a short command, a long one and another short one, while clients read from every node. */
function run(engine: EngineName, Machine: typeof Unsliced) {
  let roles = 0;
  const simulation = new Simulation<ReplicaVocabulary<VirtualLogVocabulary, number>, Member>({
    seed: 1,
    nodes: NODES,
    create: () => new Replica(virtualLog(engine, { voters: NODES }, {}), new Machine(), REPLICA_DEFAULTS),
    workMs: (member) => machineOf(member).workMs,
    onOutput: (_node, { type }) => void (roles += Number(type === "role")),
  });
  simulation.runFor(2000);
  roles = 0;
  const results: number[] = [];
  for (const work of [0, 150, 0]) {
    const command = Uint8Array.of(work);
    simulation.request("a", { type: "execute", command, timeMs: 0, once: undefined }, (response) => {
      if (response.type === "executed") results.push(response.result);
    });
  }
  const requests: readonly ReplicaRequest[] = [
    { type: "read", level: "local" },
    { type: "read", level: "linearizable" },
    { type: "checkpoint" },
  ];
  let open = 0;
  for (let i = 0; i < 50; i++) {
    const node = NODES[i % 3]!;
    for (const request of requests) {
      open++;
      simulation.request(node, request, () => {
        assert.ok(!machineOf(simulation.process(node)!).isUnfinished);
        open--;
      });
    }
    simulation.runFor(100);
  }
  simulation.runFor(5000);
  return { roles, results, open };
}

for (const engine of ["raft", "paxos", "zab"] as const) {
  test(`replica-S19: on ${engine}, a command in slices causes no election, and no read shows a part of it`, () => {
    assert.deepEqual(run(engine, Sliced), { roles: 0, results: [1, 2, 3], open: 0 });
  });

  test(`on ${engine}, the simulator finds a command that takes one long step`, () => {
    assert.ok(run(engine, Unsliced).roles > 0);
  });
}

/** A cluster of three members that keep almost no log after a checkpoint, so that a lagging member needs a snapshot. */
class Trio {
  readonly simulation;
  /** All responses to commands, in the order of their arrival. */
  readonly results: (number | string)[] = [];
  readonly restored: string[] = [];
  /** The longest time that any state machine has worked within one step. */
  longestMs = 0;

  constructor(engine: EngineName) {
    const config = { ...REPLICA_DEFAULTS, keepBytes: 1, checkpointBytes: 1000 };
    const seen = new Map<Member, number>();
    this.simulation = new Simulation<ReplicaVocabulary<VirtualLogVocabulary, number>, Member>({
      seed: 1,
      nodes: NODES,
      create: () => new Replica(virtualLog(engine, { voters: NODES }, {}), new Sliced(), config),
      workMs: (member) => {
        const { workMs } = machineOf(member);
        this.longestMs = Math.max(this.longestMs, workMs - (seen.get(member) ?? 0));
        seen.set(member, workMs);
        return workMs;
      },
      onOutput: (node, { type }) => void (type === "restored" && this.restored.push(node)),
    });
    this.simulation.runFor(2000);
  }

  machine(node: string): Unsliced {
    return machineOf(this.simulation.process(node)!);
  }

  execute(node: string, ...bytes: number[]): void {
    const command = Uint8Array.from(bytes);
    const request = { type: "execute", command, timeMs: 0, once: undefined } as const;
    this.simulation.request(node, request, (response) => {
      this.results.push(response.type === "executed" ? response.result : response.type);
    });
  }

  /** Commits entries that `c` does not receive, until it needs a snapshot. */
  leaveBehind(): void {
    this.simulation.partition(["c"]);
    this.simulation.runFor(5000);
    for (let i = 0; i < 20; i++) {
      const command = new Uint8Array(1000);
      const request = { type: "execute", command, timeMs: 0, once: undefined } as const;
      this.simulation.request("a", request, () => {});
      this.simulation.runFor(100);
    }
    this.simulation.runFor(1000);
  }
}

for (const engine of ["raft", "paxos", "zab"] as const) {
  test(`replica-S24: on ${engine}, commands with a preview are answered during slices, once, with their results`, () => {
    const trio = new Trio(engine);
    trio.execute("a", 150);
    trio.execute("a", 0, 1);
    for (const node of NODES) {
      trio.simulation.runFor(300);
      trio.execute(node, 0);
      trio.execute(node, 0, 1);
    }
    trio.simulation.runFor(500);
    assert.deepEqual([trio.results, trio.machine("a").isUnfinished], [[2, 4, 6, 8], true]);
    trio.simulation.runFor(5000);
    assert.deepEqual(
      trio.results.slice(4).toSorted((a, b) => Number(a) - Number(b)),
      [1, 3, 5, 7],
    );
  });

  test(`replica-S19: on ${engine}, a snapshot for another member waits for the last slice`, () => {
    const trio = new Trio(engine);
    trio.leaveBehind();
    trio.execute("a", 250);
    trio.simulation.runFor(100);
    trio.simulation.heal();
    trio.simulation.runFor(15_000);
    assert.deepEqual([trio.restored, trio.machine("c").blobs.length], [["c"], 21]);
    assert.ok(trio.longestMs <= 3 * SLICE_MS, `a step of ${trio.longestMs} ms`);
  });

  test(`replica-S19: on ${engine}, a snapshot replaces an unfinished command, and each request has one response`, () => {
    const trio = new Trio(engine);
    trio.machine("c").slowness = 100;
    for (const command of [[0], [50], [0, 1], [0]]) trio.execute("c", ...command);
    trio.simulation.runFor(500);
    trio.leaveBehind();
    assert.deepEqual([trio.results, trio.machine("c").isUnfinished], [[1, 3], true]);
    trio.simulation.heal();
    trio.simulation.runFor(10_000);
    assert.deepEqual([trio.results, trio.machine("c").blobs.length], [[1, 3, 2, 4], 24]);
    assert.ok(trio.longestMs <= 3 * SLICE_MS, `a step of ${trio.longestMs} ms`);
  });
}
