import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeId } from "@quorate/kernel";

import { collectionOf } from "./change.ts";
import { Deployment, started } from "./deployment.fixture.ts";
import type { Ctx } from "./vocabulary.ts";

const VISITS = collectionOf("counter", "visits");
const PRICE = collectionOf("register", "price");

const named = (count: number): NodeId[] => Array.from({ length: count }, (_, i) => `n${i}`);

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

test("if one member learns of a departed publisher's lost messages, the others are told too", () => {
  const mesh = started("a", "b", "c");
  mesh.simulation.partition(["a"]);
  for (const text of ["1", "2"]) mesh.publish("a", text);
  const cursors = mesh.at("a")["messaging"].cursors({ now: 0 } as Ctx, mesh.at("a").members);
  mesh.kill("a");
  mesh.simulation.heal();
  // This is the publisher's last gossip, which has overtaken its messages and reaches only b.
  const onMessage = mesh.at("b").onMessage.bind(mesh.at("b"));
  mesh.at("b").onMessage = (ctx, from, message) => {
    mesh.at("b").onMessage = onMessage;
    onMessage(ctx, "a", { type: "cursors", cursors });
    onMessage(ctx, from, message);
  };
  mesh.simulation.runFor(200_000);
  assert.deepEqual([mesh.received.get("b"), mesh.received.get("c")], [["missed 2"], ["missed 2"]]);
});

// The simulated members have half of a real member's buffer, so 40,000 messages here stand for 80,000.
for (const { title, latencyMs, padding, cutOff, total } of [
  {
    title: "a member gets all 40,000 small messages that were published one by one during a partition",
    latencyMs: 1,
    padding: 20,
    cutOff: 40_000,
    total: 40_000,
  },
  {
    title: "after a break, a member with a round trip of 400 ms catches up with a publisher that stays busy",
    latencyMs: 200,
    padding: 500,
    cutOff: 4000,
    total: 24_000,
  },
]) {
  test(title, () => {
    const mesh = new Deployment(["a", "b"], 1, [latencyMs, latencyMs]);
    const { simulation } = mesh;
    mesh.join("a", "b");
    simulation.runFor(3000);
    simulation.partition(["b"]);
    for (let i = 1; i <= total; i++) {
      mesh.request("a", { type: "publish", topic: "news", data: `${i}`.padEnd(padding) });
      // Two messages are published in each millisecond, each in a turn of its own.
      simulation.runFor(i % 2);
      if (i === cutOff) simulation.heal();
    }
    const received = mesh.received.get("b")!;
    mesh.runUntil("b has the last message", () => Number(received.at(-1)) === total);
    assert.equal(
      received.find((text, at) => Number(text) !== at + 1),
      undefined,
    );
  });
}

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

test("a member that finds the mesh late gets the messages since its start, and no earlier ones", () => {
  const mesh = started("a", "b");
  for (let i = 0; i < 100; i++) mesh.publish("a", "old");
  mesh.simulation.runFor(50);
  mesh.simulation.partition(["late"]);
  mesh.join("late");
  assert.equal(mesh.at("late").members.size, 1);
  mesh.publish("a", "new");
  mesh.simulation.heal();
  mesh.simulation.runFor(30_000);
  assert.deepEqual(mesh.received.get("late"), ["new"]);
});

for (const size of [3, 20]) {
  test(`among ${size} members, a message arrives after its publisher's earlier writes, also across a break`, () => {
    const mesh = started(...named(size));
    mesh.onMessage = (node, text) => {
      const [price] = mesh.at(node).replica.store.at(PRICE, "");
      assert.ok(Number(price?.value) >= Number(text), `${node} reads ${price?.value} at message ${text}`);
    };
    const texts = Array.from({ length: 200 }, (_, i) => `${i}`);
    for (const text of texts) {
      if (text === "100") mesh.simulation.partition(["n1"]);
      if (text === "120") mesh.simulation.heal();
      mesh.request("n0", { type: "write", collection: PRICE, key: "", value: text });
      mesh.simulation.runFor(10);
      mesh.publish("n0", text);
    }
    mesh.simulation.runFor(5000);
    for (const node of mesh.running) assert.deepEqual(mesh.received.get(node), texts);
  });
}

for (const size of [3, 6, 12]) {
  test(`among ${size} members, one that is paused does not delay the messages between the others`, () => {
    const nodes = named(size);
    const mesh = started(...nodes);
    for (const still of nodes.slice(0, 3)) {
      const others = nodes.filter((node) => node !== still);
      mesh.simulation.pause(still);
      for (let round = 0; round < 15; round++) {
        for (const node of others) mesh.request(node, { type: "publish", topic: "news", data: "1" });
        const before = others.map((node) => mesh.received.get(node)!.length);
        // This is the network's longest delay, so there is no time for a timer or a second hop.
        mesh.simulation.runFor(21);
        for (const [at, node] of others.entries())
          assert.equal(mesh.received.get(node)!.length, before[at]! + others.length);
        mesh.simulation.runFor(179);
      }
      mesh.simulation.resume(still);
      mesh.simulation.runFor(5000);
    }
  });
}

for (const [size, hops] of [
  [3, 1],
  [20, 8],
] as const) {
  test(`among ${size} members, sustained writes and messages take only the network's time`, () => {
    const mesh = new Deployment(named(size), 1, [1, 1]);
    mesh.join(...named(size));
    mesh.simulation.runFor(3000);
    for (let i = 1; i <= 200; i++) {
      if (i <= 100) mesh.request("n0", { type: "increment", collection: VISITS, amount: 1 });
      else mesh.request("n0", { type: "publish", topic: "news", data: "1" });
      mesh.simulation.runFor(hops + 1);
      for (const node of mesh.running)
        assert.equal(mesh.at(node).replica.store.count(VISITS) + mesh.received.get(node)!.length, i);
    }
  });
}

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
