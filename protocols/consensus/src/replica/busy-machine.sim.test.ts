/**
 * Tests replicas whose state machine queues its work and does it outside the replica's steps, as the machine behind the
 * `open` API does.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import { Blobs } from "../blobs.fixture.ts";
import { type EngineName, virtualLog } from "../engines.ts";
import type { VirtualLogVocabulary } from "../virtual-log/messages.ts";
import { REPLICA_DEFAULTS } from "./config.ts";
import type { ReplicaVocabulary } from "./messages.ts";
import { Replica } from "./replica.ts";
import type { SnapshotSink, SnapshotSource } from "./state-machine.ts";

const NODES = ["a", "b", "c"];
const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 5);
const COMMAND_BYTES = 1000;
const CONFIG = {
  ...REPLICA_DEFAULTS,
  queuedBytes: 10_000,
  applyBytes: COMMAND_BYTES,
  checkpointBytes: 20_000,
  keepBytes: 1,
};
const TICK_MS = 50;
/**
 * How many ticks the state machine needs to prepare a slow snapshot. This is longer than the idle timeout of a snapshot
 * transfer, so that the test can check that a transfer keeps waiting for the snapshot.
 */
const SNAPSHOT_TICKS = 500;

class Queued extends Blobs {
  /** Number of queued commands that the machine has not executed yet. The test decides when they are executed. */
  waiting = 0;
  openSinks = 0;
  private readonly snapshots: { isReady: boolean; ticks: number }[] = [];

  get isBusy(): boolean {
    return this.waiting >= 4;
  }

  override apply(command: Uint8Array): number {
    this.waiting++;
    return super.apply(command);
  }

  override snapshot(): SnapshotSource {
    const pieces = super.snapshot();
    const next = () => {
      assert.ok(source.isReady, "replica-S27: a snapshot is read only when it is ready");
      return pieces.next();
    };
    const source = { isReady: false, ticks: 0, next, close: () => {} };
    this.snapshots.push(source);
    return source;
  }

  override receive(): SnapshotSink {
    this.openSinks++;
    return Object.assign(super.receive(), { discard: () => void this.openSinks-- });
  }

  override install(state: SnapshotSink): void {
    this.openSinks--;
    super.install(state);
  }

  tick(commands: number, snapshotTicks: number): void {
    this.waiting = Math.max(0, this.waiting - commands);
    for (const each of this.snapshots) each.isReady ||= ++each.ticks >= snapshotTicks;
  }
}

type Member = Replica<VirtualLogVocabulary, number, Queued>;

class Trio {
  readonly simulation;
  readonly results: number[] = [];
  readonly restored: string[] = [];
  readonly checkpoints: string[] = [];
  roles = 0;
  /** The peak backlog that any member has had, in committed bytes and in commands. */
  maxBytes = 0;
  maxCommands = 0;
  snapshotTicks = 3;

  constructor(engine: EngineName, seed: number) {
    this.simulation = new Simulation<ReplicaVocabulary<VirtualLogVocabulary, number>, Member>({
      seed,
      nodes: NODES,
      create: () => new Replica(virtualLog(engine, { voters: NODES }, {}), new Queued(), CONFIG),
      onOutput: (node, { type }) => {
        if (type === "role") this.roles++;
        if (type === "restored") this.restored.push(node);
      },
      onNote: (node, { type }) => void (type === "checkpoint" && this.checkpoints.push(node)),
    });
    this.simulation.runFor(3000);
    this.roles = 0;
  }

  member(node: string): Member {
    return this.simulation.process(node)!;
  }

  /**
   * Runs for some ticks. In each tick, every caller submits two commands. The `slow` members process only one command
   * in every fourth tick.
   */
  run(ticks: number, callers: readonly string[], slow: readonly string[] = []): void {
    for (let tick = 0; tick < ticks; tick++) {
      for (const node of [...callers, ...callers]) {
        const command = new Uint8Array(COMMAND_BYTES);
        this.simulation.request(node, { type: "execute", command, timeMs: 0, once: undefined }, (response) => {
          if (response.type === "executed") this.results.push(response.result);
        });
      }
      this.simulation.runFor(TICK_MS);
      for (const node of NODES) {
        const { machine, execution } = this.member(node);
        this.maxBytes = Math.max(this.maxBytes, execution.queuedBytes);
        this.maxCommands = Math.max(this.maxCommands, machine.waiting);
        machine.tick(slow.includes(node) ? Number(tick % 4 === 0) : Infinity, this.snapshotTicks);
      }
    }
  }

  assertAgreement(): void {
    const lengths = NODES.map((node) => this.member(node).machine.blobs.length);
    assert.deepEqual(lengths, [0, 0, 0].fill(this.results.length));
    assert.equal(new Set(this.results).size, this.results.length);
    assert.deepEqual(
      NODES.map((node) => this.member(node).machine.openSinks),
      [0, 0, 0],
    );
  }
}

for (const engine of ["raft", "paxos", "zab"] as const) {
  for (const which of ["leader", "follower", "cluster"] as const) {
    test(`replica-S23: on ${engine}, a slow ${which} has bounded queues and causes no election`, () => {
      for (let seed = 1; seed <= SEEDS; seed++) {
        const trio = new Trio(engine, seed);
        const leader = trio.member("a").leader!;
        const follower = NODES.find((node) => node !== leader)!;
        const slow = { leader: [leader], follower: [follower], cluster: NODES }[which];
        trio.run(200, NODES, slow);
        assert.ok(trio.results.length >= 40, `seed ${seed}: only ${trio.results.length} results`);
        if (which !== "follower") assert.ok(trio.checkpoints.includes(leader), "the log is shortened");
        trio.run(150, []);
        assert.equal(trio.roles, 0, `seed ${seed}`);
        assert.ok(trio.maxCommands <= 20, `seed ${seed}: ${trio.maxCommands} commands have waited`);
        assert.ok(trio.maxBytes <= 10 * CONFIG.queuedBytes, `seed ${seed}: ${trio.maxBytes} bytes have waited`);
        trio.assertAgreement();
      }
    });
  }

  test(`replica-S27: on ${engine}, checkpoints and transfers wait until a snapshot is ready`, () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const trio = new Trio(engine, seed);
      trio.simulation.partition(["c"]);
      trio.run(120, ["a"]);
      // The leader may have started a snapshot transfer before it noticed that `c` is unreachable. Let that transfer
      // time out.
      trio.run(450, []);
      trio.snapshotTicks = SNAPSHOT_TICKS;
      trio.simulation.heal();
      trio.run(SNAPSHOT_TICKS - 1, []);
      assert.deepEqual(trio.restored, [], `seed ${seed}`);
      trio.run(100, []);
      assert.deepEqual(trio.restored, ["c"], `seed ${seed}`);
      trio.snapshotTicks = 3;
      // After a crash of all members, their state can only come from their checkpoints and logs.
      for (const node of NODES) trio.simulation.crash(node);
      for (const node of NODES) trio.simulation.start(node);
      trio.run(200, []);
      trio.assertAgreement();
    }
  });
}
