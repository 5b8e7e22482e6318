import assert from "node:assert/strict";
import { test } from "node:test";

import { crc32c, type NodeId, Random } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { type EngineName, engines, virtualLog, virtualLogPlaceholder } from "../engines.ts";
import { NodeReplica } from "../replica/node-replica.ts";
import { REPLICA_DEFAULTS, type ReplicaConfig } from "../replica/config.ts";
import type { ReplicaRecord, ReplicaVocabulary } from "../replica/messages.ts";
import { replicaPlaceholder } from "../replica/wire.ts";
import type { VirtualLogVocabulary } from "../virtual-log/messages.ts";
import { BlobMap } from "./blob-map.ts";
import { SimulatedValueDisk } from "./simulated-disk.ts";
import { ValueLost } from "./value-disk.ts";

const NODES: readonly NodeId[] = ["a", "b", "c"];
const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 24);

type Member = NodeReplica<VirtualLogVocabulary, number>;

/** A replica that recovers one piece of a snapshot as its placeholder. */
class OnDamagedDisk extends NodeReplica<VirtualLogVocabulary, number> {
  intactPieces = Infinity;

  override recover(record: ReplicaRecord<VirtualLogVocabulary>): void {
    const isLost = record.type === "piece" && this.intactPieces-- === 0;
    super.recover(isLost ? replicaPlaceholder<VirtualLogVocabulary>(virtualLogPlaceholder)(record)! : record);
  }
}

class Cluster {
  readonly sim: Simulation<ReplicaVocabulary<VirtualLogVocabulary, number>, Member>;
  readonly disks: ReadonlyMap<NodeId, SimulatedValueDisk>;
  /** The notes of all replicas, each as `type@node`. */
  readonly notes: string[] = [];
  /** The checksums of the values that were written, and of those that commands have replaced. */
  private readonly written = new Set<number>([0]);
  private readonly replaced = new Set<number>();
  /** For each member, how many pieces of a snapshot its disk returns intact at a start, before it loses one. */
  readonly intactPieces = new Map<NodeId, number>();

  /** @param seed - 0 for a network and disks without faults. */
  constructor(engine: EngineName, seed: number, settings: Partial<ReplicaConfig> = {}) {
    const config = { ...REPLICA_DEFAULTS, checkpointBytes: 2000, keepBytes: 100, ...settings };
    const diskOf = (index: number) => new SimulatedValueDisk(new Random(3 * seed + index));
    this.disks = new Map(NODES.map((node, index) => [node, diskOf(index)]));
    this.sim = new Simulation({
      seed,
      nodes: NODES,
      create: (node): Member => {
        const log = virtualLog(engine, { voters: NODES }, {});
        const replica = new OnDamagedDisk(log, new BlobMap(), config);
        replica.intactPieces = this.intactPieces.get(node) ?? Infinity;
        replica.execution.attach(this.disks.get(node)!.mount());
        return replica;
      },
      latencyMs: [1, 5],
      lossPermille: [0, 20][seed % 2]!,
      syncMs: [1, seed === 0 ? 2 : 20],
      lostCheckpointPermille: seed === 0 ? 0 : 200,
      onNote: (node, { type }) => void this.notes.push(`${type}@${node}`),
    });
    this.sim.runFor(3000);
  }

  at(node: NodeId): Member {
    return this.sim.process(node) ?? assert.fail(`${node} is down`);
  }

  blobs(node: NodeId): BlobMap {
    return this.at(node).machine as BlobMap;
  }

  get leader(): NodeId {
    return NODES.find((node) => this.sim.process(node)?.log.role === "leader")!;
  }

  get follower(): NodeId {
    return NODES.find((node) => node !== this.leader)!;
  }

  /**
   * Writes a unique value under `key`. Checks that the command returns an earlier written value, and that no value is
   * returned twice.
   */
  put(node: NodeId, key: number, length: number = 300): void {
    const command = new Uint8Array(length).fill(key);
    new DataView(command.buffer).setUint32(1, this.written.size);
    this.written.add(crc32c(command));
    this.sim.request(node, { type: "execute", command, timeMs: 0, once: undefined }, (response) => {
      if (response.type !== "executed" || response.result === 0) return;
      assert.ok(this.written.has(response.result) && !this.replaced.has(response.result));
      this.replaced.add(response.result);
    });
  }

  fill(keys: number, length?: number): void {
    for (let key = 0; key < keys; key++) {
      this.put(this.leader, key, length);
      this.sim.runFor(20);
    }
  }

  cutPower(node: NodeId): void {
    this.sim.crash(node);
    this.disks.get(node)!.cutPower();
  }

  checkpoint(node: NodeId): void {
    this.sim.request(node, { type: "checkpoint" }, () => {});
    this.sim.runFor(300);
  }

  /**
   * Writes values, and cuts the power of random nodes, sometimes of all at once. Calls `slip` now and then to inject an
   * extra fault.
   */
  disturb(slip: () => void): void {
    const { sim } = this;
    for (let round = 0; round < 400; round++) {
      const node = NODES[sim.random.below(3)]!;
      if (sim.process(node) === undefined) {
        if (sim.random.chance(1, 8)) sim.start(node);
      } else if (sim.random.chance(1, 40)) this.cutPower(node);
      else for (let i = sim.random.below(4); i >= 0; i--) this.put(node, sim.random.below(12));
      if (round % 150 === 149) for (const each of NODES) if (sim.process(each)) this.cutPower(each);
      if (round % 20 === 0) slip();
      sim.runFor(sim.random.below(60));
    }
    for (const node of NODES) if (sim.process(node) === undefined) sim.start(node);
    sim.runFor(20_000);
  }

  assertEqual(): void {
    const content = (node: NodeId) => Array.from({ length: 50 }, (_, key) => this.blobs(node).get(key));
    for (const node of NODES) {
      assert.equal(this.at(node).fault, "", node);
      assert.deepEqual(content(node), content("a"), node);
    }
  }

  /** Asserts that each disk has one file, which holds the state's values and no others. */
  assertTidy(): void {
    for (const node of NODES) {
      // Take many checkpoints, because some may be lost, and each gives the disk a chance to delete values.
      for (let i = 0; i < 30; i++) this.checkpoint(node);
      const sizes = Array.from(this.disks.get(node)!.files.values(), ({ size }) => size);
      assert.deepEqual(sizes, [this.blobs(node).values.count], node);
    }
  }
}

for (let seed = 1; seed <= SEEDS; seed++) {
  const engine = (Object.keys(engines) as EngineName[])[seed % 3]!;
  test(`replica-S20: power cuts neither lose nor leak a value (${engine}, seed ${seed})`, () => {
    const cluster = new Cluster(engine, seed);
    cluster.disturb(() => {
      for (const node of NODES) assert.equal(cluster.sim.process(node)?.fault ?? "", "");
    });
    cluster.assertEqual();
    cluster.assertTidy();
  });

  test(`replica-S22: damage on all members at once is repaired, and never returned (${engine}, seed ${seed})`, () => {
    const cluster = new Cluster(engine, seed);
    cluster.disturb(() => SimulatedValueDisk.damageAll([...cluster.disks.values()]));
    // Each command reads the value that it replaces.
    cluster.fill(12);
    cluster.sim.runFor(20_000);
    cluster.assertEqual();
    cluster.assertTidy();
  });
}

test("replica-S20: a checkpoint waits for its values, contains none, and a restart reads none", () => {
  const cluster = new Cluster("raft", 0, { checkpointBytes: 1 << 30 });
  const node = cluster.follower;
  const disk = cluster.disks.get(node)!;
  disk.isStalled = true;
  cluster.fill(4, 100_000);
  cluster.checkpoint(node);
  assert.ok(!cluster.notes.includes(`checkpoint@${node}`));
  disk.isStalled = false;
  cluster.sim.runFor(300);
  assert.ok(cluster.notes.includes(`checkpoint@${node}`));
  cluster.cutPower(node);
  const [file] = disk.files.values();
  const content = new Map(file);
  for (const ref of content.keys()) file!.set(ref, "damaged");
  cluster.sim.start(node);
  cluster.sim.runFor(2000);
  assert.deepEqual([cluster.at(node).fault, [...file!.keys()]], ["", [...content.keys()]]);
  for (const [ref, value] of content) file!.set(ref, value);
  cluster.assertEqual();
});

test("replica-S21: a sender keeps no log while it sends values, and the receiver gets those written meanwhile", () => {
  const cluster = new Cluster("raft", 0, { transferBytes: 1 << 18 });
  const { sim, leader, follower: node } = cluster;
  cluster.cutPower(node);
  cluster.fill(40, 100_000);
  const disk = cluster.disks.get(node)!;
  disk.isStalled = true;
  sim.start(node);
  sim.runFor(2000);
  const { receivedBytes } = cluster.at(node).receiver;
  assert.ok(receivedBytes > 0 && receivedBytes < 2_000_000, "the receiver waits for its disk");
  const before = cluster.at(leader).applied;
  cluster.fill(50, 10_000);
  sim.runFor(1000);
  cluster.fill(5, 10_000);
  for (const other of NODES.filter((each) => each !== node)) {
    assert.throws(() => cluster.at(other).log.snapshotMeta(before + 1), /in the log/);
  }
  disk.isStalled = false;
  sim.runFor(3000);
  assert.equal(cluster.notes.filter((note) => note.startsWith("snapshotSending")).length, 1);
  cluster.assertEqual();
  cluster.assertTidy();
});

for (const engine of Object.keys(engines) as EngineName[]) {
  test(`replica-S21: a member that lags just after a costly snapshot needs no second one (${engine})`, () => {
    const cluster = new Cluster(engine, 0, { transferBytes: 200 });
    const { sim, notes, follower: node } = cluster;
    cluster.cutPower(node);
    cluster.fill(40);
    sim.start(node);
    while (!notes.some((note) => note.startsWith("snapshotSent")) && sim.now < 20_000) sim.step();
    sim.runFor(10);
    cluster.cutPower(node);
    cluster.fill(40);
    sim.start(node);
    sim.runFor(3000);
    assert.equal(notes.filter((note) => note.startsWith("snapshotSending")).length, 1);
    cluster.assertEqual();
  });
}

/** Damages the value of a key on one member's disk. */
function damage(cluster: Cluster, node: NodeId, key: number): void {
  assert.ok(cluster.disks.get(node)!.damage((value) => value[0] === key));
}

/** A cluster with durable values under the keys from 0. */
function filled(keys: number, length?: number): Cluster {
  const cluster = new Cluster("raft", 0);
  cluster.fill(keys, length);
  for (const node of NODES) cluster.checkpoint(node);
  return cluster;
}

const count = ({ notes }: Cluster, type: string): number => notes.filter((note) => note.startsWith(`${type}@`)).length;

test("replica-S22: members that have lost different values fetch only those, also if they are large", () => {
  const cluster = filled(3, 2_500_000);
  const sent = count(cluster, "snapshotSending");
  NODES.forEach((node, key) => damage(cluster, node, key));
  NODES.forEach((node, key) => assert.throws(() => cluster.blobs(node).get(key), ValueLost));
  cluster.sim.runFor(1000);
  cluster.assertEqual();
  assert.deepEqual([count(cluster, "valueRepaired"), count(cluster, "snapshotSending")], [3, sent]);
});

test("replica-S22: a command waits until the member that proposes it has the value that it needs", () => {
  const cluster = filled(1);
  const { follower: node, sim } = cluster;
  const checksum = crc32c(cluster.blobs(node).get(0)!);
  damage(cluster, node, 0);
  const responses: unknown[] = [];
  sim.request(
    node,
    { type: "execute", command: new Uint8Array(9), timeMs: 0, once: undefined },
    (response) => void responses.push(response),
  );
  sim.runFor(1000);
  assert.deepEqual(responses, [{ type: "executed", result: checksum }]);
  assert.equal(count(cluster, "snapshotSending"), 0);
  cluster.assertEqual();
});

test("replica-S22: a replica fetches the state if the others have overwritten the value that a command needs", () => {
  const cluster = filled(1);
  const { follower: node } = cluster;
  damage(cluster, node, 0);
  cluster.fill(1);
  cluster.sim.runFor(5000);
  assert.ok(cluster.notes.includes(`restored@${node}`));
  cluster.assertEqual();
});

test("replica-S22: without a good copy only that key fails, and a command that needs it stays out of the log", () => {
  const cluster = filled(2);
  const { follower: node, sim } = cluster;
  for (const each of NODES) damage(cluster, each, 0);
  const reasons: string[] = [];
  sim.request(
    node,
    { type: "execute", command: new Uint8Array(9), timeMs: 0, once: undefined },
    (response) => void reasons.push(response.type === "valueLost" ? response.reason : response.type),
  );
  cluster.put(node, 1, 77);
  sim.runFor(5000);
  assert.match(reasons.join(), /^key 0 is damaged, and no member that is reachable has a good copy/);
  for (const each of NODES) {
    assert.deepEqual([cluster.at(each).fault, cluster.blobs(each).get(1)?.length], ["", 77]);
  }
});

test("replica-S22: if the last copy is lost after a command was accepted, all members report a fault, and continue when the copy returns", () => {
  const cluster = filled(1);
  const { leader, sim } = cluster;
  const [file] = cluster.disks.get(leader)!.files.values();
  const content = new Map(file);
  const before = cluster.at(leader).log.lastIndex;
  cluster.put(leader, 0, 77);
  while (cluster.at(leader).log.lastIndex === before) sim.step();
  for (const each of NODES) damage(cluster, each, 0);
  sim.runFor(5000);
  for (const each of NODES) {
    assert.match(cluster.at(each).fault, /^entry \d+ needs key 0, .* recover --omit-damaged$/);
  }
  for (const [ref, value] of content) file!.set(ref, value);
  sim.runFor(30_000);
  cluster.assertEqual();
  assert.equal(cluster.blobs(leader).get(0)?.length, 77);
});

test("replica-S22: a member serves no read while it waits for a value in the middle of an entry", (t) => {
  const cluster = filled(2);
  const { leader, sim } = cluster;
  const before = cluster.at(leader).log.lastIndex;
  // Both commands go into one entry, and only the second needs the damaged value.
  const onIdle = t.mock.method(cluster.at(leader), "onIdle", () => {});
  for (const key of [1, 0]) cluster.put(leader, key, 77);
  sim.runFor(1);
  onIdle.mock.restore();
  while (cluster.at(leader).log.lastIndex === before) sim.step();
  damage(cluster, leader, 0);
  while (!cluster.at(leader).execution.isUnfinished && sim.now < 20_000) sim.step();
  assert.equal(cluster.blobs(leader).get(1)?.length, 77);
  assert.throws(() => cluster.blobs(leader).get(0), ValueLost);
  const lengths: unknown[] = [];
  for (const level of ["linearizable", "local", "stale"] as const) {
    sim.request(leader, { type: "read", level }, ({ type }) => {
      lengths.push(type === "readable" ? cluster.blobs(leader).get(0)?.length : type);
    });
  }
  sim.runFor(5000);
  assert.deepEqual(lengths, [77, 77, 77]);
});

test("replica-S22: a sender gets a lost value from the receiver of its snapshot, if only that has a copy", () => {
  const cluster = filled(3);
  const { follower: node, sim } = cluster;
  const others = NODES.filter((each) => each !== node);
  cluster.cutPower(node);
  for (let i = 0; i < 30; i++) {
    cluster.put(cluster.leader, 2);
    sim.runFor(20);
  }
  for (const each of others) {
    damage(cluster, each, 0);
    assert.throws(() => cluster.blobs(each).get(0), ValueLost);
  }
  sim.runFor(5000);
  assert.equal(count(cluster, "valueUnavailable"), 2);
  sim.start(node);
  sim.runFor(10_000);
  assert.ok(cluster.notes.includes(`restored@${node}`));
  cluster.assertEqual();
});

test("replica-S22: a snapshot skips a value that no member has, so that a lagging member still catches up", () => {
  const cluster = filled(1);
  const { follower: node, sim } = cluster;
  cluster.cutPower(node);
  for (let key = 1; key < 30; key++) {
    cluster.put(cluster.leader, key);
    sim.runFor(20);
  }
  for (const each of NODES) damage(cluster, each, 0);
  sim.start(node);
  sim.runFor(10_000);
  assert.ok(cluster.notes.includes(`restored@${node}`));
  assert.equal(cluster.blobs(node).get(29)?.length, 300);
  assert.throws(() => cluster.blobs(node).get(0), /key 0 is damaged/);
});

test("replica-S23: a follower stops accepting entries while its values cannot be written", () => {
  const cluster = new Cluster("raft", 0, { queuedBytes: 5000 });
  const { follower: node } = cluster;
  cluster.disks.get(node)!.isStalled = true;
  cluster.fill(50, 1000);
  assert.ok(cluster.blobs(node).values.sizes().memoryBytes < 12_000);
  assert.ok(cluster.at(node).execution.queuedBytes < 15_000);
  cluster.disks.get(node)!.isStalled = false;
  cluster.sim.runFor(5000);
  cluster.assertEqual();
});

for (const engine of Object.keys(engines) as EngineName[]) {
  for (const intactPieces of [0, 1, 2, 3]) {
    test(`replica-S28: two members that have lost piece ${intactPieces} of their checkpoints vote, and fetch the state (${engine})`, () => {
      const cluster = new Cluster(engine, 0, { checkpointBytes: 1 << 30 });
      const { sim, leader } = cluster;
      const damaged = [leader, cluster.follower];
      const intact = NODES.find((node) => !damaged.includes(node))!;
      cluster.fill(5);
      for (const node of NODES) cluster.checkpoint(node);
      // Only the logs of the damaged members have this acknowledged write.
      cluster.cutPower(intact);
      cluster.put(leader, 7, 77);
      sim.runFor(300);
      const files = damaged.map((node) => [...cluster.disks.get(node)!.files.keys()]);
      for (const node of damaged) {
        cluster.cutPower(node);
        cluster.intactPieces.set(node, intactPieces);
        sim.start(node);
      }
      sim.runFor(5000);
      damaged.forEach((node, at) => {
        assert.match(cluster.at(node).fault, /the state on its disk is damaged/);
        assert.ok(!cluster.at(node).hasCaughtUp);
        assert.deepEqual([...cluster.disks.get(node)!.files.keys()], files[at], "the values are kept");
      });
      sim.start(intact);
      sim.runFor(15_000);
      cluster.assertEqual();
      assert.deepEqual([cluster.blobs("a").get(4)?.length, cluster.blobs("a").get(7)?.length], [300, 77]);
      cluster.assertTidy();
    });
  }
}

for (let seed = 1; seed <= SEEDS; seed++) {
  const engine = (Object.keys(engines) as EngineName[])[seed % 3]!;
  test(`replica-S28: states that are lost again and again under faults lose no write (${engine}, seed ${seed})`, () => {
    const cluster = new Cluster(engine, seed);
    const { sim, intactPieces } = cluster;
    cluster.disturb(() => {
      for (const node of NODES) intactPieces.set(node, sim.random.below(8));
    });
    // All members may have lost their states at once. The damage passes, so nothing may be lost for good.
    intactPieces.clear();
    for (const node of NODES) {
      cluster.cutPower(node);
      sim.start(node);
    }
    sim.runFor(30_000);
    cluster.fill(12);
    sim.runFor(20_000);
    cluster.assertEqual();
    cluster.assertTidy();
  });
}
