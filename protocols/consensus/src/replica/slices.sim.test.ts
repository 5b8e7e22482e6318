/** A command that takes three seconds of processor time. */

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

const NODES = ["a", "b", "c"];
const SLICE_MS = 10;

/** The first byte of a command is its work, in units of two slices. */
class Unsliced extends Blobs {
  workMs = 0;
  isUnfinished = false;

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
    for (let left = 2 * command[0]!; left > 0; left--) {
      this.workMs += SLICE_MS;
      yield;
    }
    this.isUnfinished = false;
    return super.apply(command);
  }
}

class Sliced extends Unsliced {
  applyInSlices(command: Uint8Array): number | Slices<number> {
    return Slices.begin(this.work(command));
  }
}

/** Applies the long command between two short ones, while every node is read. */
function run(engine: EngineName, Machine: typeof Unsliced) {
  type Member = Replica<VirtualLogVocabulary, number>;
  const machineOf = ({ machine }: Member) => machine as Unsliced; // `create` has made it.
  let roles = 0;
  const simulation = new Simulation<ReplicaVocabulary<VirtualLogVocabulary, number>, Member>({
    seed: 1,
    nodes: NODES,
    create: () =>
      new Replica(virtualLog(engine, { voters: NODES }, {}), new Machine(), REPLICA_DEFAULTS),
    workMs: (member) => machineOf(member).workMs,
    onOutput: (_node, { type }) => void (roles += Number(type === "role")),
  });
  simulation.runFor(2000);
  roles = 0;
  const results: number[] = [];
  for (const work of [0, 150, 0]) {
    const command = Uint8Array.of(work);
    simulation.request(
      "a",
      { type: "execute", command, timeMs: 0, once: undefined },
      (response) => {
        if (response.type === "executed") results.push(response.result);
      },
    );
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
