/** Tests replicas on 10 Mbit/s links: large transfers must cause no election, and no data may cross a link twice. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { Blobs } from "./blobs.fixture.ts";
import { type EngineName, virtualLog } from "./engines.ts";
import { REPLICA_DEFAULTS } from "./replica/config.ts";
import type { ReplicaMessage, ReplicaVocabulary } from "./replica/messages.ts";
import { Replica } from "./replica/replica.ts";
import type { VirtualLogVocabulary } from "./virtual-log/messages.ts";

type Member = Replica<VirtualLogVocabulary, number>;

const NODES = ["a", "b", "c"];
const MB = 1_000_000;
const SEEDS = Math.min(Number(process.env["QUORATE_SEEDS"] ?? 4), 1000);

/** A replica with a planted bug: none of its messages may overtake queued data. */
class WithoutUrgency extends Replica<VirtualLogVocabulary, number> {
  override urgent(): ReplicaMessage<VirtualLogVocabulary> | undefined {
    return undefined;
  }
}

class Cluster {
  readonly simulation: Simulation<ReplicaVocabulary<VirtualLogVocabulary, number>, Member>;
  readonly leader: NodeId;
  readonly followers: readonly NodeId[];
  /** The role changes and snapshots that have occurred since the first leader was elected. */
  readonly events: string[] = [];
  private pending = 0;

  /** Creates a cluster. With odd seeds, links have a latency of 150 ms each way. */
  constructor(
    engine: EngineName,
    seed: number,
    { Class = Replica<VirtualLogVocabulary, number>, keepBytes = 64 * MB } = {},
  ) {
    const config = { ...REPLICA_DEFAULTS, keepBytes };
    this.simulation = new Simulation({
      seed,
      nodes: NODES,
      create: () => new Class(virtualLog(engine, { voters: NODES }, {}), new Blobs(), config),
      bytesPerMs: 1250,
      latencyMs: seed % 2 === 1 ? [150, 155] : [1, 5],
      syncMs: [1, 5],
      onOutput: (_node, { type }) => {
        if (type === "role" || type === "restored") this.events.push(type);
      },
    });
    this.write("a", 1, 1);
    this.finish();
    // Let the election timeout shrink to the configured one, in case the first election was slow (log-L12).
    this.simulation.runFor(60_000);
    this.leader = this.simulation.process("a")!.leader!;
    this.followers = NODES.filter((node) => node !== this.leader);
    this.events.length = 0;
  }

  write(node: NodeId, count: number, bytes: number): void {
    const command = new Uint8Array(bytes);
    for (let i = 0; i < count; i++) {
      this.pending++;
      const request = { type: "execute", command, timeMs: 0, once: undefined } as const;
      this.simulation.request(node, request, ({ type }) => {
        if (type === "executed") this.pending--;
      });
    }
  }

  /**
   * Runs until all running nodes have applied all writes, and then long enough for any needless retransmission to show.
   */
  finish(): void {
    const { simulation } = this;
    const deadline = simulation.now + 60_000;
    const isDone = () => new Set(simulation.processes.map(({ applied }) => applied)).size === 1;
    while (this.pending > 0 || !isDone()) {
      assert.ok(simulation.now < deadline, "all writes are applied within a minute");
      simulation.runFor(100);
    }
    simulation.runFor(2000);
  }

  /** Asserts that no link has carried much more than `bytes`. */
  assertCarried(bytes: number): void {
    const all = NODES.flatMap((from) => NODES.map((to) => this.simulation.bytesSent(from, to)));
    assert.ok(Math.max(...all) < bytes + 50_000, `links have carried ${all.join(", ")} bytes`);
  }
}

function each(title: string, body: (engine: EngineName, seed: number) => void): void {
  for (const engine of ["raft", "paxos", "zab"] as const) {
    for (let seed = 1; seed <= SEEDS; seed++) {
      test(`on ${engine}, ${title} (seed ${seed})`, () => body(engine, seed));
    }
  }
}

each("large writes cause no election, and cross each link once", (engine, seed) => {
  const cluster = new Cluster(engine, seed);
  cluster.write(cluster.leader, 2, 1.5 * MB);
  cluster.write(cluster.followers[0]!, 40, MB / 10);
  cluster.finish();
  assert.deepEqual(cluster.events, []);
  cluster.assertCarried(7 * MB);
});

each("after an outage of a link, the lost data is sent again once", (engine, seed) => {
  const cluster = new Cluster(engine, seed);
  const { simulation, leader, followers } = cluster;
  for (const [from, to] of [
    [leader, followers[0]!],
    [followers[0]!, leader],
  ] as const) {
    simulation.sever(from, to);
    cluster.write(from, 20, MB / 10);
    simulation.runFor(50);
    simulation.heal();
    cluster.finish();
  }
  // Bytes sent over a broken link are not counted, so only delivered data counts towards this limit.
  cluster.assertCarried(4 * MB);
});

each("a snapshot crosses its link once, and causes no election", (engine, seed) => {
  const cluster = new Cluster(engine, seed, { keepBytes: 1 });
  const { simulation, leader, followers } = cluster;
  const [late, other] = [followers[0]!, followers[1]!];
  const { term } = simulation.process(leader)!.log;
  simulation.crash(late);
  simulation.partition([late]);
  cluster.write(leader, 4, MB);
  cluster.finish();
  for (const node of [leader, other]) simulation.request(node, { type: "checkpoint" });
  simulation.runFor(100);
  simulation.heal();
  simulation.start(late);
  cluster.finish();
  assert.ok(cluster.events.includes("restored"));
  assert.equal(simulation.process(leader)!.log.term, term);
  cluster.assertCarried(4 * MB);
});

each("a new leader is elected although large writes are uncommitted", (engine, seed) => {
  const cluster = new Cluster(engine, seed);
  const { simulation, leader, followers } = cluster;
  cluster.write(followers[0]!, 2, 1.5 * MB);
  const { log } = simulation.process(leader)!;
  for (const last = log.lastIndex + 2; log.lastIndex < last;) simulation.step();
  for (const follower of followers) simulation.sever(follower, leader);
  simulation.runFor(10);
  simulation.crash(leader);
  cluster.finish();
  // The data may cross a link three times: in a Multi-Paxos promise to the new leader, in the batches that are resent
  // to that leader, and in that leader's proposals.
  cluster.assertCarried(9 * MB);
});

each("the simulator finds heartbeats that wait behind data", (engine, seed) => {
  const cluster = new Cluster(engine, seed, { Class: WithoutUrgency });
  cluster.write(cluster.leader, 2, 1.5 * MB);
  cluster.simulation.runFor(5000);
  assert.ok(cluster.events.includes("role"));
});
