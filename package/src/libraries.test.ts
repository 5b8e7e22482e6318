/** Tests our public entry points for bugs that other libraries of these protocols often have. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { ClockError, compareHybrid, DottedSet, HybridClock, noDisk, VersionVector } from "./clocks.ts";
import { Raft, raftDefaults } from "./consensus.ts";
import {
  counter,
  CrdtError,
  Doc,
  docAt,
  jsonDocument,
  load,
  lww,
  map,
  mapOf,
  mergeUpdates,
  Replica,
  save,
  set,
  SharedText,
  snapshotOf,
  UndoManager,
  upDownCounter,
  growCounter,
  boundedCounter,
} from "./crdt.ts";
import { lan, plainWire, Serf, serfDefaults } from "./gossip.ts";
import { Simulation } from "./lab.ts";

function orders<T>(items: readonly T[]): T[][] {
  if (items.length === 0) return [[]];
  return items.flatMap((item, i) => orders(items.toSpliced(i, 1)).map((rest) => rest.concat([item])));
}

test("a counter of zero equals a missing one, and equal vectors are not concurrent", () => {
  const fromJSON = (json: object) => VersionVector.fromJSON(json);
  assert.equal(fromJSON({ a: 0 }).compare(VersionVector.empty), "equal");
  assert.equal(fromJSON({ a: 1, b: 0 }).compare(fromJSON({ a: 1 })), "equal");
  assert.equal(fromJSON({ a: 1 }).compare(fromJSON({ b: 1 })), "concurrent");
});

test("read repair finds the newest versions in every order", () => {
  const old = new DottedSet<string>().write(VersionVector.empty, "r", "old");
  const [left, right] = ["s", "t"].map((server) => old.write(old.context, server, server));
  for (const copies of orders([old, left!, right!, left!.write(left!.context, "r", "newer")])) {
    assert.deepEqual(copies.reduce((all, one) => all.sync(one)).values.toSorted(), ["newer", "t"]);
  }
});

test("hybrid stamps increase across steps of the clock, an overflow of the count and a restart", () => {
  const records: Parameters<HybridClock["recover"]>[0][] = [];
  const disk = { persist: (record: (typeof records)[number]) => records.push(record) };
  const clock = new HybridClock("a");
  const times = [1000, 9_000_000, ...Array.from({ length: 70_000 }, () => 500)];
  const stamps = times.map((ms) => clock.tick(ms, disk));
  const restarted = new HybridClock("a");
  for (const record of records) restarted.recover(record);
  stamps.push(restarted.tick(500, disk));
  assert.ok(stamps.every((stamp, i) => i === 0 || compareHybrid(stamps[i - 1]!, stamp) < 0));
  assert.throws(() => new HybridClock("b").receive(stamps[1]!, 1000, noDisk), ClockError);
});

const SHOP = map({ stock: mapOf(counter), tags: set.string, title: lww.string });

test("changes arrive through a third replica, and equal versions have equal values", () => {
  for (const names of orders(["a", "b", "c"])) {
    const [first, relay, last] = names.map((name) => {
      const replica = new Replica(SHOP, name);
      replica.mutate(({ stock, tags, title }) => {
        stock.at("pens").increment();
        tags.add(name);
        title.set(name);
      }, 0);
      return replica;
    });
    for (const [from, to] of [
      [first, relay],
      [relay, last],
      [last, relay],
      [relay, first],
    ]) {
      to!.merge(from!.encode());
      assert.equal(to!.merge(from!.encode()), false);
    }
    assert.equal(first!.version.compare(last!.version), "equal");
    for (const { value } of [first!, relay!, last!]) {
      assert.deepEqual(JSON.stringify([value.stock, [...value.tags], value.title]), '[{"pens":3},["a","b","c"],"c"]');
    }
  }
});

test("counters in a map equal a plain sum, also with negative shares, from deltas in any order", () => {
  const random = new Random(1);
  const replicas = ["a", "b", "c"].map((name) => new Replica(mapOf(counter), name));
  const sums = [0, 0];
  const deltas = Array.from({ length: 200 }, () => {
    const [replica, key, amount] = [replicas[random.below(3)]!, random.below(2), 1 + random.below(9)];
    const isUp = random.chance(1, 3);
    sums[key]! += isUp ? amount : -amount;
    replica.mutate((all) => all.at(String(key))[isUp ? "increment" : "decrement"](amount), 0);
    return replica.delta()!;
  });
  const [ofDeltas, ofStates] = ["d", "e"].map((name) => new Replica(mapOf(counter), name));
  for (const delta of [...deltas.toReversed(), ...deltas]) ofDeltas!.merge(delta);
  for (const replica of replicas) ofStates!.merge(replica.encode());
  assert.deepEqual(Object.values(ofDeltas!.value), sums);
  assert.deepEqual(ofDeltas!.encode(), ofStates!.encode());
  assert.equal(ofDeltas!.delta(), undefined, "receiving is not an edit");
});

test("counters refuse fractions", () => {
  const half = (count: { increment(by: number): unknown }) => void count.increment(0.5);
  for (const replica of [
    new Replica(counter, "a"),
    new Replica(growCounter, "a"),
    new Replica(upDownCounter, "a"),
    new Replica(boundedCounter, "a"),
  ]) {
    assert.throws(() => replica.mutate(half, 0), /whole|integer/);
    assert.equal(replica.value, 0);
  }
});

test("formatting is the same from updates in any order, twice, or merged", () => {
  const doc = new Doc({ client: 1 });
  const updates: Uint8Array[] = [];
  doc.onUpdate((update) => updates.push(update));
  const text = doc.root("t", SharedText);
  text.insert(0, "one two");
  text.format(0, 7, { bold: true });
  text.format(0, 3, { bold: null });
  text.delete(2, 3);
  for (const order of [...orders(updates), [mergeUpdates(updates)]]) {
    const copy = new Doc({ client: 2 });
    for (const update of [...order, ...order]) copy.apply(update);
    assert.deepEqual(copy.root("t", SharedText).toDelta(), text.toDelta());
  }
});

test("a replica that was restored from its encoding can remove an element, and others merge the removal", () => {
  const first = new Replica(set.string, "a");
  first.mutate((all) => all.add("x"));
  const restored = Replica.decode(set.string, "b", first.encode());
  restored.mutate((all) => all.remove("x"));
  first.merge(restored.delta());
  assert.equal(first.value.size, 0);

  const doc = new Doc({ client: 1 });
  doc.root("t", SharedText).insert(0, "xy");
  const loaded = load(save(doc), { client: 2 });
  loaded.root("t", SharedText).delete(0, 1);
  doc.apply(loaded.encode());
  assert.equal(doc.root("t", SharedText).toString(), "y");
});

test("a deleted key is written again elsewhere with another type, and removing an absent key is harmless", () => {
  const [here, there] = ["a", "b"].map((name) => new Replica(jsonDocument, name));
  here!.mutate((json) => json.set([], { key: { old: 1 } }), 0);
  here!.mutate((json) => json.remove(["key"]));
  there!.merge(here!.encode());
  there!.mutate((json) => json.set(["key"], [2]), 0);
  here!.mutate((json) => json.remove(["absent"]));
  here!.merge(there!.encode());
  there!.merge(here!.encode());
  assert.deepEqual(
    [here, there].map((each) => JSON.stringify(each!.value)),
    ['{"key":[2]}', '{"key":[2]}'],
  );
  assert.throws(() => new Replica(counter, "c").merge(here!.encode()), CrdtError);
});

test("an old version ignores later edits, and undoing everything restores it", () => {
  const doc = new Doc({ client: 1, collects: false });
  const text = doc.root("t", SharedText);
  text.insert(0, "start");
  const version = snapshotOf(doc);
  const history = new UndoManager(doc);
  text.format(0, 2, { bold: true });
  text.delete(1, 3);
  history.undo();
  text.insert(2, "new");
  text.delete(0, 4);
  const old = docAt(doc, version, 2).root("t", SharedText);
  assert.deepEqual([old.toString(), old.length, old.toDelta()], ["start", 5, [{ insert: "start" }]]);
  while (history.undo());
  assert.deepEqual(text.toDelta(), old.toDelta());
});

test("the two sides of a partition reunite after declaring each other failed, and a restarted member's new tags spread", () => {
  const nodes = ["a", "b", "c", "d"];
  let release = "1";
  const create = (name: string) => new Serf(serfDefaults(lan({ name, wire: plainWire }), { tags: { release } }));
  const cluster = new Simulation({ seed: 1, nodes, create });
  const join = (node: string) => cluster.request(node, { type: "join", addresses: ["a"], replay: false });
  const view = (node: string) => {
    const members = cluster.process(node)!.memberList();
    return members
      .map(({ name, status, tags }) => `${name} ${status} ${tags["release"]}`)
      .toSorted()
      .join();
  };
  for (const node of nodes.slice(1)) join(node);
  cluster.runFor(5000);
  cluster.partition(["a", "b"]);
  cluster.runFor(120_000);
  assert.equal(view("a"), "a alive 1,b alive 1,c failed 1,d failed 1");
  assert.equal(view("d"), "a failed 1,b failed 1,c alive 1,d alive 1");
  cluster.heal();
  cluster.runFor(120_000);
  cluster.crash("d");
  release = "2";
  cluster.start("d");
  join("d");
  cluster.runFor(5000);
  for (const node of nodes) assert.equal(view(node), "a alive 1,b alive 1,c alive 1,d alive 2");
});

test("an isolated leader serves no stale read and loses its entry, and the other two keep their leader", () => {
  const nodes = ["a", "b", "c"];
  const create = () => new Raft(raftDefaults({ voters: nodes }));
  const cluster = new Simulation({ seed: 1, nodes, create });
  cluster.runFor(3000);
  const old = cluster.process("a")!.leader!;
  const other = nodes.find((node) => node !== old)!;
  cluster.partition([old]);
  const answers: string[] = [];
  cluster.request(old, { type: "propose", data: Uint8Array.of(1) }, ({ type }) => answers.push(type));
  cluster.request(old, { type: "read", level: "linearizable" }, ({ type }) => answers.push(type));
  cluster.runFor(3000);
  const { leader, term } = cluster.process(other)!;
  cluster.request(leader!, { type: "propose", data: Uint8Array.of(2) });
  cluster.runFor(30_000);
  assert.ok(!answers.includes("committed") && !answers.includes("readable"), answers.join());
  cluster.heal();
  cluster.runFor(3000);
  for (const raft of cluster.processes) {
    const commands = raft.entries(1, raft.commitIndex).filter(({ kind }) => kind === "command");
    assert.deepEqual([commands.map(({ data }) => data[0]), raft.leader, raft.term], [[2], leader, term]);
  }
});
