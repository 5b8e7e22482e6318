import assert from "node:assert/strict";
import { test } from "node:test";

import { decode, encode, type NodeId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { collectionOf } from "./change.ts";
import { meshMessageCodec, meshRecordCodec } from "./codec.ts";
import { MeshNode } from "./mesh-node.ts";
import type { MeshVocabulary } from "./vocabulary.ts";

const PERIOD_MS = 4000;
const VISITS = collectionOf("counter", "visits");
const USERS = collectionOf("set", "users");
const ROOM = collectionOf("presence", "room");

class Cluster {
  readonly simulation: Simulation<MeshVocabulary, MeshNode>;
  readonly nodes: readonly NodeId[];
  /** The nodes that have reported that they were pruned. */
  readonly pruned: NodeId[] = [];
  bytesSent = 0;
  /** The size of the largest message, and the most keys that a node has reported as changed in one step. */
  readonly most = { bytes: 0, keys: 0 };

  /**
   * Starts a simulated mesh with the nodes in `names`, which are separated by spaces.
   * @param wallMs - The time of day of each node at the start.
   */
  constructor(names: string, wallMs = (_node: NodeId): number => 1e9) {
    this.nodes = names.split(" ");
    this.simulation = new Simulation<MeshVocabulary, MeshNode>({
      seed: 1,
      nodes: this.nodes,
      down: true,
      latencyMs: [1, 5],
      create: (name) =>
        new MeshNode({
          name,
          seeds: this.nodes,
          wallMs: wallMs(name) + this.simulation.now,
          pruneAfterMs: PERIOD_MS,
          intervalMs: 200,
          bufferBytes: 10_000,
          isDurable: true,
        }),
      observer: {
        output: (node, output) => {
          if (output.type === "pruned") this.pruned.push(node);
          if (output.type === "change") this.most.keys = Math.max(this.most.keys, output.keys.length);
        },
        sent: (_from, _to, message) => {
          const bytes = encode(meshMessageCodec, message);
          assert.deepEqual(encode(meshMessageCodec, decode(meshMessageCodec, bytes)), bytes);
          if (message.type !== "swim") this.bytesSent += bytes.length;
          this.most.bytes = Math.max(this.most.bytes, bytes.length);
        },
        persisted: (_node, record) => {
          assert.deepEqual(decode(meshRecordCodec, encode(meshRecordCodec, record)), record);
        },
      },
    });
    for (const node of this.nodes) this.start(node);
  }

  start(node: NodeId): void {
    this.simulation.start(node);
    this.simulation.request(node, { type: "join" }, () => {});
    this.simulation.runFor(300);
  }

  count(node: NodeId, amount: number): void {
    this.simulation.request(node, { type: "increment", collection: VISITS, amount }, () => {});
  }

  write(node: NodeId, key: string, value: string | undefined, collection = USERS): void {
    this.simulation.request(node, { type: "write", collection, key, value }, () => {});
  }

  wait(periods: number): void {
    this.simulation.runFor(periods * PERIOD_MS);
  }

  at(node: NodeId): MeshNode["replica"] {
    return this.simulation.process(node)!.replica;
  }

  /** Asserts the counter and the set at all running nodes. */
  expect(visits: number, users: string): void {
    for (const node of this.nodes.filter((each) => this.simulation.isUp(each))) {
      const { store } = this.at(node);
      const found = [store.count(VISITS), store.keys(USERS).toSorted().join(" ")];
      assert.deepEqual(found, [visits, users], `at ${node}`);
    }
  }
}

test("both sides of a short partition prune the same actor, and count it once", () => {
  const cluster = new Cluster("a b c d e");
  cluster.count("e", 100);
  cluster.write("e", "x", "");
  cluster.write("e", "y", "");
  cluster.wait(0.1);
  cluster.simulation.crash("e");
  cluster.wait(0.9);
  cluster.simulation.partition(["a", "b"]);
  cluster.count("a", 1);
  cluster.count("c", 10);
  cluster.write("a", "x", undefined);
  assert.equal(cluster.at("a").generation.id, 0);
  cluster.wait(0.6);
  for (const node of ["a", "c"]) assert.notEqual(cluster.at(node).generation.id, 0);
  cluster.simulation.heal();
  cluster.wait(1);
  cluster.expect(111, "y");
  assert.deepEqual(cluster.pruned, []);
});

test("a member that was isolated beyond the period returns as a new one, and revives nothing", () => {
  const cluster = new Cluster("a b c");
  cluster.count("c", 100);
  cluster.count("a", 1);
  cluster.write("c", "deleted", "");
  cluster.write("c", "kept", "");
  cluster.write("c", "u7", "{}", ROOM);
  cluster.wait(0.1);
  cluster.simulation.partition(["c"]);
  cluster.count("c", 1000);
  cluster.write("c", "unseen", "");
  cluster.write("c", "kept", undefined);
  cluster.write("a", "deleted", undefined);
  cluster.count("b", 10);
  cluster.wait(3);
  cluster.simulation.heal();
  cluster.wait(1);
  cluster.expect(111, "kept");
  assert.deepEqual(cluster.pruned, ["c"]);
  const [entry] = cluster.at("a").store.at(ROOM, "u7");
  assert.ok(cluster.simulation.process("a")!.members.has(entry!.dot.actor));
  cluster.count("c", 5);
  cluster.wait(3);
  cluster.expect(116, "kept");
});

for (const [side, other] of [
  ["a b", "c d e"],
  ["a b c", "d e f"],
] as const) {
  test(`after a partition of ${side} from ${other} beyond the period, exactly one side prevails`, () => {
    const cluster = new Cluster(`${side} ${other}`);
    for (const node of cluster.nodes) cluster.count(node, 1);
    cluster.wait(0.1);
    cluster.simulation.partition(side.split(" "));
    cluster.count("a", 10);
    cluster.count("e", 100);
    cluster.wait(5);
    cluster.simulation.heal();
    cluster.wait(3);
    const losers = cluster.pruned.toSorted().join(" ");
    assert.ok(losers === side || (losers === other && side.length === other.length), losers);
    cluster.expect(cluster.nodes.length + (losers === side ? 100 : 10), "");
  });
}

test("a member that restarts from an old disk after several prunings changes no data", () => {
  const cluster = new Cluster("a b c");
  cluster.write("c", "deleted", "");
  cluster.count("c", 100);
  cluster.wait(0.5);
  cluster.simulation.crash("c");
  cluster.write("a", "deleted", undefined);
  for (let i = 0; i < 3; i++) {
    cluster.count("b", 1);
    cluster.wait(2);
    cluster.simulation.crash("b");
    cluster.start("b");
  }
  cluster.start("c");
  cluster.wait(1);
  cluster.expect(103, "");
  assert.deepEqual(cluster.pruned, ["c"]);
});

test("no member is pruned for the time in which all members were stopped", () => {
  const cluster = new Cluster("a b");
  cluster.simulation.partition(["a"]);
  cluster.count("a", 1);
  cluster.count("b", 10);
  cluster.wait(0.1);
  for (const node of cluster.nodes) cluster.simulation.crash(node);
  cluster.simulation.heal();
  cluster.wait(100);
  for (const node of cluster.nodes) cluster.start(node);
  cluster.wait(3);
  cluster.expect(11, "");
  assert.deepEqual(cluster.pruned, []);
});

test("metadata stays bounded although every process ends within one pruning period", () => {
  const cluster = new Cluster("a b c");
  let most = 0;
  for (let run = 0; run < 60; run++) {
    const node = cluster.nodes[run % 3]!;
    cluster.simulation.crash(node);
    cluster.simulation.wipe(node);
    cluster.start(node);
    cluster.count(node, 1);
    cluster.write(node, `u${run}`, "{}", ROOM);
    cluster.wait(0.175);
    const { actors, generation, store } = cluster.at(node);
    most = Math.max(most, actors.length, Object.keys(generation.kept).length, store.entries().length / 2);
  }
  cluster.expect(60, "");
  // Four actors exit in each pruning period, and each is pruned within two periods and a few intervals.
  assert.ok(most <= 3 + 4 * 2.5, `${most} actors`);
  assert.deepEqual(cluster.pruned, []);
});

test("a member that has written before its first contact loses nothing, also with a clock that is ahead", () => {
  const cluster = new Cluster("a b c", (node) => (node === "b" ? 2e9 : 1e9));
  cluster.simulation.crash("c");
  cluster.simulation.wipe("c");
  for (const node of ["a", "b"]) {
    cluster.count(node, 1);
    cluster.wait(0.2);
    cluster.simulation.crash(node);
    cluster.start(node);
  }
  cluster.wait(3);
  cluster.simulation.partition(["c"]);
  cluster.start("c");
  cluster.count("c", 10);
  cluster.wait(0.2);
  cluster.simulation.heal();
  cluster.wait(1);
  cluster.expect(12, "");
  assert.deepEqual(cluster.pruned, []);
});

test("idle traffic does not depend on the amount of data", () => {
  const [few, many] = [1, 2000].map((elements) => {
    const cluster = new Cluster("a b c");
    for (let i = 0; i < elements; i++) cluster.write("a", `u${i}`, "");
    cluster.wait(1);
    const before = cluster.bytesSent;
    cluster.wait(2);
    return cluster.bytesSent - before;
  });
  assert.ok(many! < 1.1 * few!, `${many} and ${few} bytes`);
});

test("expired data leaves the memory of every member by its own clock, and does not come back", () => {
  // The clock of c is 2 s behind, and c is cut off while the others' data expires.
  const cluster = new Cluster("a b c", (node) => (node === "c" ? 1e9 - 2000 : 1e9));
  const { simulation } = cluster;
  const expiresMs = 1e9 + simulation.now + 500;
  for (const collection of [USERS, ROOM, collectionOf("register", "cart")]) {
    simulation.request("a", { type: "write", collection, key: "", value: "1", expiresMs }, () => {});
  }
  simulation.request("a", { type: "increment", collection: VISITS, amount: 1, expiresMs }, () => {});
  const entries = (): number[] => cluster.nodes.map((node) => cluster.at(node).store.entries().length);
  simulation.runFor(400);
  assert.deepEqual(entries(), [4, 4, 4]);
  simulation.partition(["c"]);
  cluster.count("c", 10);
  simulation.runFor(400);
  assert.deepEqual(entries(), [0, 0, 4]);
  simulation.heal();
  simulation.runFor(1500);
  assert.equal(cluster.at("a").digest, cluster.at("c").digest);
  assert.deepEqual(entries(), [0, 0, 4]);
  simulation.runFor(500);
  assert.deepEqual(entries(), [0, 0, 0]);
});

test("a new member receives a large state in small pieces, and keeps it on its disk", () => {
  const cluster = new Cluster("a b");
  const { simulation } = cluster;
  simulation.crash("b");
  simulation.wipe("b");
  for (let i = 0; i < 3000; i++) cluster.write("a", `u${i}`, "");
  cluster.wait(0.1);
  Object.assign(cluster.most, { bytes: 0, keys: 0 });
  cluster.start("b");
  cluster.wait(0.5);
  assert.equal(cluster.at("b").store.size(USERS), 3000);
  assert.ok(cluster.most.bytes < 3000 && cluster.most.keys <= 1000, JSON.stringify(cluster.most));
  for (const node of cluster.nodes) simulation.crash(node);
  cluster.start("b");
  assert.equal(cluster.at("b").store.size(USERS), 3000);
});

test("a join does not wait for the data of a seed that has to give way after a long partition", () => {
  const cluster = new Cluster("a b c");
  for (const node of cluster.nodes) cluster.count(node, 1);
  cluster.wait(0.2);
  cluster.simulation.partition(["c"]);
  cluster.count("c", 10);
  cluster.wait(4);
  cluster.simulation.crash("a");
  cluster.simulation.heal();
  cluster.simulation.sever("b", "c");
  cluster.simulation.start("a");
  let response = "none";
  cluster.simulation.request("a", { type: "join" }, ({ type }) => (response = type));
  cluster.wait(1);
  assert.deepEqual([response, cluster.at("a").store.count(VISITS)], ["joined", 3]);
});
