/** Members that come and go: joins, handovers, catching up, clocks, and the number of a member's partners. */

import assert from "node:assert/strict";
import { mock, test } from "node:test";

import { type NodeId, Random } from "@quorate/kernel";

import { collectionOf } from "./change.ts";
import { Deployment, started } from "./deployment.fixture.ts";
import { Handover } from "./handover.ts";
import { Joining } from "./joining.ts";
import type { MeshParts } from "./mesh-node.ts";
import type { MeshMessage } from "./vocabulary.ts";

const USERS = collectionOf("set", "users");

const named = (count: number): NodeId[] => Array.from({ length: count }, (_, i) => `n${i}`);
const sizeAt = (mesh: Deployment, node: NodeId): number => mesh.at(node).replica.store.size(USERS);

function add(mesh: Deployment, node: NodeId, prefix: string, count = 1, value = ""): void {
  for (let i = 0; i < count; i++) mesh.request(node, { type: "write", collection: USERS, key: prefix + i, value });
  mesh.simulation.runFor(1);
}

/** Starts a member while no seed answers. */
function joinAlone(mesh: Deployment, node: NodeId): void {
  const others = mesh.running.splice(0);
  mesh.join(node);
  mesh.running.unshift(...others);
}

test("a join waits for a late seed with much data, although one that knows little has answered", () => {
  const mesh = started("old");
  add(mesh, "old", "u", 5000, "x".repeat(300));
  joinAlone(mesh, "late");
  add(mesh, "late", "own");
  mesh.simulation.pause("old");
  mesh.start("later");
  mesh.simulation.runFor(5000);
  assert.equal(mesh.responses.get("later"), undefined);
  mesh.simulation.resume("old");
  mesh.awaitJoins("later");
  assert.deepEqual([sizeAt(mesh, "later"), mesh.at("later").members.size], [5001, 3]);
});

test("a join does not end while the data of a seed that has answered is out of reach", () => {
  const mesh = started("a");
  add(mesh, "a", "u", 5000, "x".repeat(300));
  mesh.start("late");
  mesh.simulation.runFor(60);
  mesh.simulation.partition(["a"]);
  mesh.simulation.runFor(40_000);
  assert.deepEqual([mesh.responses.get("late"), sizeAt(mesh, "late")], [undefined, 0]);
  mesh.simulation.heal();
  mesh.awaitJoins("late");
  assert.equal(sizeAt(mesh, "late"), 5000);
});

test("members that start together answer each other at once", () => {
  const mesh = new Deployment(named(5));
  mesh.join(...named(5));
  assert.ok(mesh.simulation.now < 300);
});

/** Lets a node refuse connections, or accept them again. */
function refuse(mesh: Deployment, node: NodeId | undefined): void {
  mesh.refuses = (from, to) => from === node || to === node;
  if (node === undefined) mesh.simulation.heal();
  else mesh.simulation.partition([node]);
}

test("members that find only each other wait for a seed that was unreachable for a moment", () => {
  const mesh = started("old");
  add(mesh, "old", "u", 3);
  refuse(mesh, "old");
  mesh.start("late", "later");
  mesh.simulation.runFor(1000);
  refuse(mesh, undefined);
  mesh.awaitJoins("late", "later");
  assert.deepEqual([sizeAt(mesh, "late"), sizeAt(mesh, "later")], [3, 3]);
  assert.deepEqual(mesh.joins.get("late"), { type: "joined", found: "members", failures: [] });
});

test("a join reports a seed that stays unreachable, and does not wait for it if a member has answered", () => {
  const mesh = new Deployment(["old", "a", "b", "c"]);
  const failures = [{ address: "old", reason: "unreachable" }];
  mesh.join("old");
  refuse(mesh, "old");
  mesh.join("a", "b");
  assert.deepEqual(mesh.joins.get("a"), { type: "joined", found: "newcomers", failures });
  assert.ok(mesh.simulation.now < 3500);
  mesh.start("c");
  mesh.simulation.runFor(300);
  assert.deepEqual(mesh.joins.get("c"), { type: "joined", found: "members", failures });
});

/** Starts a mesh that has pruned a member, so that a new one needs its whole state. */
function withPruning(nodes: readonly NodeId[], seed: number): Deployment {
  const mesh = new Deployment([...nodes, "gone", "late"], seed);
  mesh.pruneAfterMs = 20_000;
  mesh.join(...nodes, "gone");
  add(mesh, "gone", "u", 3);
  mesh.leave(["gone"]);
  mesh.simulation.runFor(30_000);
  assert.notEqual(mesh.at("n0").replica.generation.id, 0);
  return mesh;
}

test("a join ends although a seed has first answered with a state from two prunings ago", () => {
  const mesh = new Deployment(["a", "old", "x", "y", "z", "late"]);
  mesh.pruneAfterMs = 20_000;
  mesh.isDurable = true;
  const prune = (node: NodeId): void => {
    const { id } = mesh.at("a").replica.generation;
    mesh.join(node);
    add(mesh, node, node);
    mesh.leave([node]);
    mesh.runUntil("a pruning", () => mesh.at("a").replica.generation.id !== id);
  };
  mesh.join("a");
  prune("x");
  mesh.join("old");
  mesh.leave(["old"]);
  for (const node of ["y", "z"]) prune(node);
  // The new member stands still after the old one's answer, until that one has caught up.
  mesh.onSent = (from, to, { type }) => {
    if (from !== "old" || to !== "late" || type !== "welcome") return;
    mesh.simulation.pause("late");
    mesh.onSent = () => {};
  };
  mesh.start("old", "late");
  mesh.simulation.runFor(2000);
  mesh.simulation.resume("late");
  mesh.runUntil("the join has ended", () => mesh.joins.has("late"));
  assert.equal(sizeAt(mesh, "late"), 3);
});

for (const [seeds, last] of [
  [["n1"], "welcome"],
  [["n1"], "swim"],
  [named(4), "welcome"],
] as const) {
  test(`after a pruning, seeds that freeze after a ${last} message do not block a join through ${seeds.join(", ")}`, () => {
    for (let seed = 1; seed <= 4; seed++) {
      const mesh = withPruning(named(4), seed);
      mesh.running.splice(0, 4, ...seeds);
      mesh.onSent = (from, to, message) => {
        if (to === "late" && from !== "n0" && seeds.some((each) => each === from) && message.type === last)
          mesh.simulation.pause(from);
      };
      const deadline = mesh.simulation.now + 28_000;
      mesh.start("late");
      mesh.runUntil("the data has arrived", () => sizeAt(mesh, "late") === 3);
      assert.ok(mesh.simulation.now < deadline);
      mesh.awaitJoins("late");
    }
  });
}

test("a join asks again if its request for a seed's data is lost", () => {
  const mesh = started("a");
  add(mesh, "a", "u", 3);
  mesh.simulation.runFor(1000);
  mesh.start("late");
  // Without digests, only the join itself can fetch the data.
  for (const node of mesh.running) mesh.at(node)["antiEntropy"].onDigest = () => {};
  const onVersion = mock.method(mesh.at("a")["antiEntropy"], "onVersion", () => {});
  mesh.simulation.runFor(2000);
  onVersion.mock.restore();
  mesh.awaitJoins("late");
  assert.equal(sizeAt(mesh, "late"), 3);
});

test("a leaving member asks a member again whose connection has broken for a moment", () => {
  const mesh = started("a", "b");
  refuse(mesh, "b");
  add(mesh, "a", "u", 3);
  mesh.request("a", { type: "handOver" });
  mesh.simulation.runFor(500);
  refuse(mesh, undefined);
  mesh.leave(["a"]);
  assert.deepEqual([mesh.responses.get("a"), sizeAt(mesh, "b")], ["done", 3]);
});

test("the last member does not wait for a seed that has stopped before it", () => {
  const mesh = started("a", "b");
  add(mesh, "b", "u");
  mesh.leave(["a"]);
  refuse(mesh, "a");
  mesh.leave(["b"]);
  assert.equal(mesh.responses.get("b"), "last");
});

test("a leaving member hands over the writes of a member that has gone before it", () => {
  const mesh = started("a", "b", "c");
  mesh.simulation.partition(["c"]);
  add(mesh, "a", "u", 3);
  mesh.leave(["a"]);
  mesh.simulation.heal();
  mesh.leave(["b"]);
  assert.deepEqual([mesh.responses.get("a"), mesh.responses.get("b"), sizeAt(mesh, "c")], ["done", "done", 3]);
});

test("a leaving member hands its data to a seed that it has never met", () => {
  const mesh = started("a");
  add(mesh, "a", "u", 3);
  joinAlone(mesh, "late");
  mesh.request("a", { type: "seeds", addresses: mesh.running });
  mesh.leave(["a"]);
  assert.deepEqual([mesh.responses.get("a"), sizeAt(mesh, "late")], ["done", 3]);
});

test("a member does not take data over while its own join may still fail", () => {
  const mesh = started("a", "silent");
  add(mesh, "a", "u", 3);
  mesh.simulation.pause("silent");
  mesh.start("late");
  mesh.simulation.runFor(1000);
  mesh.leave(["a"]);
  assert.deepEqual([mesh.responses.get("a"), mesh.responses.get("late")], ["timeout", undefined]);
});

test("a member confirms nothing in the turn in which its join ends, because its host may still give up", () => {
  const mesh = started("a", "silent");
  add(mesh, "a", "u", 3);
  mesh.simulation.pause("silent");
  mesh.start("late");
  mesh.simulation.runFor(1000);
  mesh.simulation.request("a", { type: "handOver" }, ({ type }) => mesh.responses.set("a", type));
  while (!mesh.joins.has("late")) mesh.simulation.step();
  assert.equal(mesh.sent.get("handoverReply"), undefined);
  mesh.simulation.runFor(50);
  assert.equal(mesh.responses.get("a"), "done");
});

test("a member confirms a handover only when the data is on its disk", () => {
  const mesh = new Deployment(["a", "b"]);
  mesh.isDurable = true;
  mesh.join("a", "b");
  mesh.simulation.partition(["b"]);
  add(mesh, "a", "u", 3);
  mesh.simulation.runFor(100);
  mesh.simulation.heal();
  mesh.request("a", { type: "handOver" });
  while (!mesh.sent.has("handoverReply")) mesh.simulation.step();
  mesh.kill("a");
  mesh.simulation.crash("b");
  mesh.simulation.start("b");
  assert.equal(sizeAt(mesh, "b"), 3);
});

test("a leaving member without data hands over its last messages", () => {
  const mesh = started("job", "b");
  mesh.simulation.partition(["b"]);
  mesh.publish("job", "lost on the way");
  mesh.simulation.runFor(100);
  mesh.simulation.heal();
  mesh.leave(["job"]);
  assert.deepEqual([mesh.responses.get("job"), mesh.received.get("b")], ["done", ["lost on the way"]]);
});

test("a recipient fetches the last messages before it confirms, even if no gossip tells it of them", () => {
  const mesh = started("job", "b");
  mesh.at("job")["messaging"].gossip = () => {};
  mesh.simulation.partition(["b"]);
  mesh.publish("job", "lost on the way");
  mesh.simulation.runFor(100);
  mesh.simulation.heal();
  let isConfirmed = false;
  mesh.simulation.request("job", { type: "handOver" }, ({ type }) => (isConfirmed = type === "done"));
  mesh.runUntil("the recipient has confirmed", () => isConfirmed);
  assert.deepEqual(mesh.received.get("b"), ["lost on the way"]);
});

test("members that all leave together do not rely on each other, and do not wait", () => {
  const mesh = started(...named(7));
  add(mesh, "n0", "u");
  mesh.simulation.runFor(100);
  mesh.leave(named(7));
  assert.deepEqual(new Set(mesh.responses.values()), new Set(["last"]));
});

/**
 * Replaces members twelve times, with successors that start alone, know little or have late seeds. Then it checks that
 * no element has gone in silence (mesh-I7): if all leaving members report a handover, the running ones have everything.
 */
function rollingUpdate(seed: number, parts?: () => MeshParts): void {
  const random = new Random(seed);
  const fresh = named(40);
  const mesh = new Deployment([...fresh], seed);
  if (parts !== undefined) mesh.parts = parts;
  mesh.join(...fresh.splice(0, 1 + random.below(3)));
  const pick = (): NodeId => mesh.running[random.below(mesh.running.length)]!;
  const held = (): Set<string> => new Set(mesh.running.flatMap((node) => mesh.at(node).replica.store.keys(USERS)));
  for (let round = 0; round < 12; round++) {
    add(mesh, pick(), `${round} `, 1 + random.below(40), "x".repeat(random.chance(1, 4) ? 30_000 : 1));
    if (random.chance(1, 3)) {
      joinAlone(mesh, fresh[0]!);
      add(mesh, fresh.shift()!, `${round} alone`);
    }
    const [late, next] = [pick(), fresh.splice(0, 1 + random.below(2))];
    const lateMs = random.chance(1, 2) ? random.below(8000) : 0;
    const expected = held();
    mesh.simulation.pause(late);
    mesh.start(...next);
    mesh.simulation.runFor(lateMs);
    mesh.simulation.resume(late);
    mesh.awaitJoins(...next);
    for (const node of next) assert.equal(sizeAt(mesh, node), expected.size, `mesh-I6: ${node} lacks data`);
    const old = mesh.running.slice(0, Math.min(random.below(5), mesh.running.length - 1));
    if (random.chance(1, 3)) mesh.simulation.partition(old);
    for (const node of old) add(mesh, node, `${round} last of ${node}`);
    const before = held().size;
    mesh.leave(old);
    mesh.simulation.heal();
    const isSilent = old.every((node) => mesh.responses.get(node) === "done");
    if (isSilent) assert.equal(held().size, before, "mesh-I7: data has gone in silence");
  }
}

for (let seed = 1; seed <= Number(process.env["QUORATE_SEEDS"] ?? 20); seed++) {
  test(`a rolling update with seeds that start alone or are late loses no data without a warning (seed ${seed})`, () =>
    rollingUpdate(seed));
}

class BelievesTheFirstSeed extends Joining {
  protected override hasHeardEnough(): boolean {
    return true;
  }
}

class InheritsWhileLeaving extends Handover {
  protected override refuses(): boolean {
    return false;
  }
}

for (const [invariant, parts] of [
  ["mesh-I6", () => ({ joining: new BelievesTheFirstSeed() })],
  ["mesh-I7", () => ({ handover: new InheritsWhileLeaving() })],
] as const) {
  test(`the rolling update finds a planted bug against ${invariant}`, () => {
    assert.throws(() => [1, 2, 3, 4, 5].forEach((seed) => rollingUpdate(seed, parts)), new RegExp(invariant));
  });
}

/** Lets a member read all data `lagMs` late, as one does that has a long queue on its connections. */
function readLate(mesh: Deployment, node: NodeId, lagMs: number): void {
  const member = mesh.at(node);
  const onMessage = member.onMessage.bind(member);
  const queue: { from: NodeId; message: MeshMessage; dueAt: number }[] = [];
  member.onMessage = (ctx, from, message) => {
    if (message.type === "swim") onMessage(ctx, from, message);
    else queue.push({ from, message, dueAt: ctx.now + lagMs });
    for (; queue[0] !== undefined && queue[0].dueAt <= ctx.now; queue.shift())
      onMessage(ctx, queue[0].from, queue[0].message);
  };
}

for (const lagSeconds of [0, 3, 12]) {
  test(`after a break under heavy writing, a member that reads ${lagSeconds} s late gets the state once, and keeps up`, () => {
    const mesh = new Deployment(["a", "b"], 1, [15, 15]);
    mesh.join("a", "b");
    add(mesh, "a", "other", 250, "x".repeat(20_000));
    mesh.simulation.runFor(5000);
    readLate(mesh, "b", 1000 * lagSeconds);
    const states = new Set<number>();
    mesh.onSent = (_from, _to, message) => void (message.type === "piece" && states.add(message.nonce));
    /** Overwrites 50 elements with 1 MB a second. Returns by how many writes b was behind at most. */
    const write = (seconds: number): number => {
      let most = 0;
      for (let i = 0; i < 50 * seconds; i++) {
        add(mesh, "a", `hot ${i % 50}`, 1, "x".repeat(20_000));
        mesh.simulation.runFor(19);
        const { actor, replica } = mesh.at("a");
        most = Math.max(most, replica.counterOf(actor) - mesh.at("b").replica.counterOf(actor));
      }
      return most;
    };
    mesh.simulation.partition(["b"]);
    write(3);
    mesh.simulation.heal();
    // The member reads its queue four times: to find the gap, for the offer, for the first piece, and for the rest.
    write(3 + 4 * lagSeconds);
    assert.ok(write(10 + lagSeconds) <= 4 + 50 * lagSeconds);
    assert.equal(states.size, 1);
  });
}

test("only the member whose clock is far from the others' reports it, and only once", () => {
  const mesh = new Deployment(named(5));
  mesh.aheadMs.set("n1", 60_000).set("n3", 500);
  mesh.join(...named(3));
  mesh.simulation.runFor(20_000);
  mesh.join("n3", "n4");
  mesh.request("n4", { type: "clock", wallMs: 1e9 + mesh.simulation.now - 5000 });
  mesh.simulation.runFor(30_000);
  assert.deepEqual(mesh.clockReports, ["n1 60 s", "n4 -5 s"]);
});

test("a slow network is not taken for a wrong clock", () => {
  const mesh = new Deployment(named(2), 1, [1500, 1500]);
  mesh.join(...named(2));
  mesh.simulation.runFor(20_000);
  assert.deepEqual(mesh.clockReports, []);
});

test("in a large mesh, an idle member talks to few others, and a crash is still noticed by all", () => {
  const nodes = named(45);
  const mesh = new Deployment(nodes);
  for (let at = 0; at < 45; at += 9) mesh.join(...nodes.slice(at, at + 9));
  mesh.simulation.runFor(20_000);
  const partners = new Map(nodes.map((node) => [node, new Set<NodeId>()]));
  mesh.onSent = (from, to) => void partners.get(from)!.add(to);
  mesh.simulation.runFor(30_000);
  const average = [...partners.values()].reduce((sum, { size }) => sum + size, 0) / nodes.length;
  assert.ok(average <= 6, `${average} partners`);
  for (const node of nodes.slice(0, 15)) mesh.kill(node);
  const suspects = new Set<NodeId>();
  const actors = new Map(mesh.running.map((node) => [mesh.at(node).actor, node]));
  mesh.onSent = (_from, _to, sent) => {
    const parts = sent.type === "swim" && sent.message.type === "packet" ? sent.message.parts : [];
    for (const part of parts)
      if (part.type === "suspect" && actors.has(part.node)) suspects.add(actors.get(part.node)!);
  };
  mesh.simulation.runFor(60_000);
  assert.deepEqual(new Set(mesh.running.map((node) => mesh.at(node).members.size)), new Set([30]));
  assert.deepEqual([...suspects], []);
});

test("in a large mesh, a new member's neighbours know of it one round trip after its join", () => {
  const nodes = named(30);
  const mesh = new Deployment([...nodes, "late"], 1, [1, 1]);
  for (let at = 0; at < 30; at += 10) mesh.join(...nodes.slice(at, at + 10));
  mesh.simulation.runFor(5000);
  mesh.join("late");
  mesh.simulation.runFor(4);
  const { actor } = mesh.at("late");
  for (const node of mesh.at("late")["membership"].onRings) assert.ok(mesh.at(node).members.has(actor), node);
});

/**
 * Crashes all but `survivors` members. Returns how long it takes until messages arrive again, and until the lists are
 * right.
 */
function massCrash(size: number, survivors: number, isRefused: boolean) {
  const nodes = named(size);
  const mesh = new Deployment(nodes);
  for (let at = 0; at < size; at += 10) mesh.join(...nodes.slice(at, at + 10));
  mesh.simulation.runFor(5000);
  for (const node of nodes.slice(survivors)) mesh.kill(node);
  mesh.refuses = (_from, to) => isRefused && !mesh.simulation.isUp(to);
  const { running, simulation } = mesh;
  const crashedAt = simulation.now;
  for (const node of running) mesh.publish(node, node);
  mesh.runUntil("the messages have arrived", () =>
    running.every((node) => mesh.received.get(node)!.length === survivors),
  );
  const messagesMs = simulation.now - crashedAt;
  mesh.runUntil("the crash is noticed", () => {
    const lists = running.map((node) => [...mesh.at(node).members.values()].map(({ name }) => name));
    assert.ok(
      lists.every((names) => running.every((node) => names.includes(node))),
      "a survivor was declared dead",
    );
    simulation.runFor(100);
    return lists.every(({ length }) => length === survivors);
  });
  return { messagesMs, listsMs: simulation.now - crashedAt };
}

for (const [size, survivors, isRefused, messagesMs, listsMs] of [
  [30, 29, false, 3000, 12_000],
  [12, 2, false, 100, 30_000],
  [30, 6, true, 4000, 12_000],
  [60, 6, true, 4000, 12_000],
  [60, 6, false, 10_000, 30_000],
  [30, 1, false, 100, 60_000],
] as const) {
  const how = isRefused ? "refuse connections" : "fall silent";
  test(`${survivors} of ${size} members stay in touch, and soon notice that the others ${how}`, () => {
    const took = massCrash(size, survivors, isRefused);
    assert.ok(took.messagesMs <= messagesMs && took.listsMs <= listsMs, JSON.stringify(took));
  });
}

test("an overloaded member, whose timers are late, runs no ring probe", () => {
  const mesh = started("a", "b", "c");
  mesh.kill("c");
  mesh.runUntil("c is suspected", () => mesh.at("a")["membership"].hasSuspects);
  const probeRings = mock.method(mesh.at("a")["membership"], "probeRings");
  mesh.simulation.pause("a");
  mesh.simulation.runFor(2000);
  mesh.simulation.resume("a");
  mesh.simulation.runFor(500);
  assert.equal(probeRings.mock.callCount(), 0);
  mesh.simulation.runFor(1000);
  assert.equal(probeRings.mock.callCount(), 1);
});

test("a member that is cut off and suspects all others makes none of them seem dead when it returns", () => {
  const mesh = new Deployment(named(20));
  mesh.join(...named(20));
  refuse(mesh, "n0");
  mesh.simulation.runFor(12_000);
  refuse(mesh, undefined);
  for (let i = 0; i < 1000; i++) {
    mesh.simulation.runFor(20);
    for (const node of mesh.running.slice(1)) assert.ok(mesh.at(node).members.size >= 19);
  }
  assert.deepEqual(new Set(mesh.running.map((node) => mesh.at(node).members.size)), new Set([20]));
});

for (const size of [3, 20]) {
  test(`among ${size} busy members, a message for one member follows the earlier messages`, () => {
    const mesh = new Deployment(named(size), 1, [1, 1]);
    mesh.join(...named(size));
    mesh.simulation.runFor(3000);
    for (let i = 0; i < 40; i++) {
      mesh.request("n0", { type: "publish", topic: "news", data: "earlier" });
      mesh.request("n0", { type: "tell", topic: "news", data: `${i}`, to: "n1" });
      mesh.simulation.runFor(size === 3 ? 2 : 1);
      if (size === 3) assert.deepEqual(mesh.received.get("n1")!.slice(-2), ["earlier", `${i}`]);
    }
    mesh.simulation.runFor(1000);
    assert.deepEqual([mesh.received.get("n1")!.length, mesh.received.get("n2")!.length], [80, size === 3 ? 40 : 80]);
  });
}
