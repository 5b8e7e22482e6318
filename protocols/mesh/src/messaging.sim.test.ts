import assert from "node:assert/strict";
import { test } from "node:test";

import { decode, encode, type NodeId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { collectionOf } from "./change.ts";
import { meshMessageCodec } from "./codec.ts";
import { MeshNode } from "./mesh-node.ts";
import type { MeshOutput, MeshRequest, MeshVocabulary } from "./vocabulary.ts";

const VISITS = collectionOf("counter", "visits");

/** Simulated members with production settings, whose seeds are the running members, as behind a DNS name. */
class Deployment {
  readonly simulation: Simulation<MeshVocabulary, MeshNode>;
  readonly running: NodeId[] = [];
  /** The messages that each node has delivered since its join, with an entry such as `missed 3` for each gap. */
  readonly received = new Map<NodeId, string[]>();

  /** How many payloads the broadcast has sent. */
  payloads = 0;

  constructor(nodes: readonly NodeId[], seed = 1, latencyMs: [number, number] = [1, 20]) {
    this.simulation = new Simulation<MeshVocabulary, MeshNode>({
      seed,
      nodes,
      down: true,
      latencyMs,
      create: (name) =>
        new MeshNode({
          name,
          seeds: [...this.running],
          wallMs: 1e9 + this.simulation.now,
          pruneAfterMs: 86_400_000,
          intervalMs: 1000,
          bufferBytes: 1 << 20,
          isDurable: false,
        }),
      observer: {
        output: (node, output) => this.received.get(node)?.push(...textsOf(output)),
        sent: (_from, _to, message) => {
          if (message.type === "tree" && message.message.type === "gossip") this.payloads++;
          if (message.type !== "resent" && message.type !== "cursors") return;
          assert.deepEqual(decode(meshMessageCodec, encode(meshMessageCodec, message)), message);
        },
      },
    });
  }

  /** Starts members at the same moment, and runs until they have joined. */
  join(...nodes: readonly NodeId[]): void {
    this.running.push(...nodes);
    for (const node of nodes) {
      this.simulation.start(node);
      this.simulation.request(node, { type: "join" }, () => this.received.set(node, []));
    }
    while (!nodes.every((node) => this.received.has(node))) this.simulation.runFor(10);
  }

  kill(node: NodeId): void {
    this.running.splice(this.running.indexOf(node), 1);
    this.simulation.crash(node);
  }

  /** Lets members leave as the host does: each waits for another to confirm its writes, and exits once it has left. */
  leave(nodes: readonly NodeId[]): void {
    const { simulation } = this;
    const [confirmed, left]: [NodeId[], NodeId[]] = [[], []];
    const replicate: MeshRequest = { type: "replicate", replicas: 2, timeoutMs: 5000 };
    for (const node of nodes) simulation.request(node, replicate, () => confirmed.push(node));
    while (nodes.some((node) => simulation.isUp(node))) {
      simulation.runFor(1);
      for (const node of confirmed.splice(0)) simulation.request(node, { type: "leave" }, () => left.push(node));
      for (const node of left.splice(0)) this.kill(node);
    }
  }

  request(node: NodeId, request: MeshRequest): void {
    this.simulation.request(node, request, () => {});
  }

  publish(node: NodeId, data: string): void {
    this.request(node, { type: "publish", topic: "news", data });
    this.simulation.runFor(5);
  }
}

function textsOf(output: MeshOutput): readonly string[] {
  if (output.type === "missed") return [`missed ${output.count}`];
  return output.type === "messages" ? output.batch.messages.map(({ data }) => String(data)) : [];
}

function started(...nodes: readonly NodeId[]): Deployment {
  const deployment = new Deployment([...nodes, "late", "later"]);
  for (const node of nodes) deployment.join(node);
  deployment.simulation.runFor(3000);
  return deployment;
}

test("the last message before a silence arrives after a partition of half a minute", () => {
  const mesh = started("a", "b", "c");
  mesh.simulation.partition(["c"]);
  for (const text of ["1", "2"]) mesh.publish("a", text);
  mesh.simulation.runFor(30_000);
  mesh.simulation.heal();
  mesh.simulation.runFor(25_000);
  for (const node of mesh.running) assert.deepEqual(mesh.received.get(node), ["1", "2"]);
});

test("a message that has reached one member reaches the others although its publisher has crashed", () => {
  const mesh = started("a", "b", "c");
  mesh.simulation.partition(["c"]);
  mesh.publish("a", "last words");
  mesh.simulation.runFor(2000);
  mesh.kill("a");
  mesh.simulation.heal();
  mesh.simulation.runFor(20_000);
  assert.deepEqual(mesh.received.get("c"), ["last words"]);
});

test("a member that was cut off for minutes reports what it has missed, and goes on in order", () => {
  const mesh = started("a", "b", "c");
  mesh.publish("a", "1");
  mesh.simulation.runFor(1000);
  mesh.simulation.partition(["c"]);
  for (const text of ["2", "3"]) mesh.publish("a", text);
  mesh.simulation.runFor(120_000);
  mesh.publish("a", "4");
  mesh.simulation.heal();
  mesh.simulation.runFor(50_000);
  assert.deepEqual(mesh.received.get("c"), ["1", "missed 2", "4"]);
});

test("a new member receives the messages from its join on, and no earlier ones", () => {
  const mesh = started("a", "b");
  mesh.publish("a", "before");
  mesh.simulation.runFor(1000);
  mesh.join("late");
  mesh.publish("a", "after");
  mesh.simulation.runFor(10_000);
  assert.deepEqual(mesh.received.get("late"), ["after"]);
});

test("a departed publisher's messages do not reach a member that joins through another new one", () => {
  const mesh = started("a", "b");
  mesh.publish("a", "old");
  mesh.request("a", { type: "leave" });
  mesh.simulation.runFor(3000);
  mesh.kill("a");
  mesh.join("late");
  // The name of the seeds no longer lists b, which still keeps the message.
  mesh.running.shift();
  mesh.join("later");
  mesh.simulation.runFor(20_000);
  assert.deepEqual(mesh.received.get("later"), []);
});

test("the broadcast tree settles while all members write over a slow network", () => {
  const nodes = Array.from({ length: 24 }, (_, i) => `n${i}`);
  const mesh = new Deployment(nodes, 1, [250, 250]);
  mesh.join(...nodes);
  const ROUNDS = 10;
  const payloadsPerWrite = (): number => {
    mesh.payloads = 0;
    for (let i = 0; i < ROUNDS * nodes.length; i++) {
      mesh.request(nodes[i % nodes.length]!, { type: "increment", collection: VISITS, amount: 1 });
      mesh.simulation.runFor(16);
    }
    return mesh.payloads / (ROUNDS * nodes.length);
  };
  // A tree needs one payload for each of the 23 other members. Cycles cause more, and a broken tree fewer.
  const found: number[] = [];
  while (found.length < 3 || found.slice(-3).some((payloads) => Math.abs(payloads - 23) > 2)) {
    assert.ok(found.length < 20, `payloads for each write: ${found.map(Math.round).join(" ")}`);
    found.push(payloadsPerWrite());
  }
});

// A run of 48 members takes about a second, so this test takes only every tenth of the requested seeds.
for (let seed = 1; seed <= Number(process.env["QUORATE_SEEDS"] ?? 50); seed += 10) {
  test(`a rolling replacement of 24 members keeps one mesh, and loses no message or increment (seed ${seed})`, () => {
    const nodes = Array.from({ length: 48 }, (_, i) => `n${i}`);
    const mesh = new Deployment(nodes, seed);
    const published: string[] = [];
    /** For each node, how many messages had been published when it joined. */
    const joinedAt = new Map<NodeId, number>();
    const work = (members: readonly NodeId[]): void => {
      for (const node of members) {
        mesh.request(node, { type: "increment", collection: VISITS, amount: 1 });
        published.push(`${node} ${published.length}`);
        mesh.publish(node, published.at(-1)!);
      }
    };
    mesh.join(...nodes.slice(0, 24));
    // As in Kubernetes, a quarter of the instances is replaced at a time. Half of them leave, and half are killed.
    for (let at = 0; at < 24; at += 6) {
      const [old, fresh] = [nodes.slice(at, at + 6), nodes.slice(24 + at, 30 + at)];
      mesh.join(...fresh);
      for (const node of fresh) joinedAt.set(node, published.length);
      // A crash may lose a member's latest writes, so only the members that will not be killed do any work.
      const spared = (): NodeId[] =>
        mesh.running.filter((node) => nodes.indexOf(node) % 6 >= 3 || nodes.indexOf(node) >= 24);
      work(spared());
      for (const node of old.slice(0, 3)) mesh.kill(node);
      work(spared());
      mesh.leave(old.slice(3));
    }
    mesh.simulation.runFor(45_000);
    for (const node of mesh.running) {
      const { members, replica } = mesh.simulation.process(node)!;
      const addresses = [...members.values()].map(({ address }) => address);
      assert.deepEqual(addresses.toSorted(), mesh.running.toSorted());
      assert.equal(replica.store.count(VISITS), published.length);
      const due = published.slice(joinedAt.get(node));
      const received = mesh.received.get(node)!;
      assert.ok(!received.some((text) => text.startsWith("missed")), node);
      for (const publisher of nodes) {
        const isDue = (text: string) => text.startsWith(`${publisher} `) && due.includes(text);
        assert.deepEqual(received.filter(isDue), due.filter(isDue), node);
      }
    }
  });
}
