/** Tests that lists and trees share the steps of their positions, both in bytes and in memory. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { copy, fingerprint, Random } from "@quorate/kernel";

import { type Leaf, type Node } from "../causal/stores.ts";
import { applyChanges, type HandleOf, jsonDocument, list, lww, map, Replica, ROOT, tree, type Type } from "../index.ts";
import { LEFT, type Position } from "../position.ts";

const todos = list(lww.string);
type Todos = HandleOf<typeof todos>;

/** Adds an item below the five open ones, and moves the oldest open item to the top of the finished ones. */
function addAndFinish(items: Todos): void {
  while (items.length < 5) items.push().set("x");
  items.insert(5).set("x");
  items.move(0, 5);
}

/** Creates enough unused positions to cause a sweep. */
function churn(replica: Replica<unknown, Todos>, count = 1500): void {
  for (let i = 0; i < count; i++) {
    replica.mutate((items) => items.push().set("short-lived"), 0);
    replica.mutate((items) => items.remove(items.length - 1));
  }
}

function listOf(actor: string, ...values: string[]): Replica<readonly (string | undefined)[], Todos> {
  const replica = new Replica(todos, actor);
  replica.mutate((items) => values.forEach((value) => items.push().set(value)), 0);
  return replica;
}

function testGrowth<Handle>(
  title: string,
  type: Type<unknown, Handle>,
  edit: (handle: Handle, i: number) => void,
): void {
  test(`the state grows linearly, with reloads and any number of actors: ${title}`, () => {
    for (const actors of [1, 3, Infinity]) {
      let replica = new Replica(type, "0");
      for (let i = 0; i < 500; i++) {
        if (i % 50 === 0) replica = Replica.decode(type, String((i / 50) % actors), replica.encode());
        replica.mutate((handle) => edit(handle, i), 0);
      }
      const saved = replica.encode();
      assert.ok(saved.length < 50 * 500, `${saved.length} bytes`);
      assert.deepEqual(Replica.decode(type, "reader", saved).value, replica.value);
    }
  });
}

testGrowth("finished items below open ones", todos, addAndFinish);
testGrowth("a boundary that wanders", todos, (items, i) => items.insert((i + new Random(i).below(2)) >> 1).set("x"));
testGrowth("the middle of a node's children", tree(lww.string), (nodes, i) => nodes.create(ROOT, i >> 1));
testGrowth("the middle of a JSON array", jsonDocument, (json, i) => {
  if (i === 0) json.set(["items"], []);
  json.insert(["items"], i >> 1, "x");
});

test("deltas in any order give the author's bytes, and one position for each insertion and move", () => {
  const [author, reader] = [listOf("a"), listOf("b")];
  const deltas = Array.from({ length: 200 }, () => {
    author.mutate(addAndFinish, 0);
    return author.delta()!;
  });
  assert.ok(deltas.at(-1)!.length < 3 * 200);
  for (let i = 0; i < 400; i++) reader.merge(deltas[(i * 77) % 200]);
  assert.deepEqual(reader.encode(), author.encode());
  assert.equal(reader["state"].positions.size, 5 + 2 * 200);
  assert.equal(fingerprint(copy(reader["state"])), fingerprint(reader["state"]));
});

test("after a removal and a sweep, a concurrent edit or a kept handle restores an element in its place", () => {
  for (const isLocal of [false, true]) {
    const phone = listOf("phone", "a", "c");
    phone.mutate((items) => items.insert(1).set("b"), 0);
    const laptop = Replica.decode(todos, "laptop", phone.encode());
    let shown = phone.value;
    phone.observe((changes) => (shown = applyChanges(shown, changes)));
    const editor = isLocal ? phone : laptop;
    const kept = editor.root.at(1);
    phone.mutate((items) => items.remove(1));
    churn(phone);
    editor.mutate(() => kept.set("B"), 0);
    laptop.mutate((items) => items.at(0).set("A"), 0);
    phone.merge(laptop.encode());
    laptop.merge(phone.encode());
    assert.deepEqual(phone.value, ["A", "B", "c"]);
    assert.deepEqual(shown, phone.value);
    assert.deepEqual(phone.encode(), laptop.encode());
  }
});

test("a sweep keeps the positions of elements and moves, also in another release's fields", () => {
  const newer = new Replica(map({ title: lww.string, todos }), "newer");
  const older = new Replica(map({ title: lww.string }), "older");
  for (const count of [600, 1]) {
    for (let i = 0; i < count; i++) newer.mutate((board) => addAndFinish(board.todos), 0);
    older.merge(newer.encode());
  }
  assert.deepEqual(older.encode(), newer.encode());
});

test("the positions of removed elements and of rejected messages do not pile up", () => {
  const replica = listOf("a");
  churn(replica, 3000);
  assert.ok(replica["state"].positions.size < 1100);
  for (let i = 0; i < 3000; i++) {
    assert.throws(() => replica.merge(listOf(String(i), "x").encode().subarray(0, -1)), { code: "malformed" });
  }
  assert.ok(replica["state"].positions.size < 1100);
});

/** Returns a list whose first element has moved to the end, and that element's stores, for a test to tamper with. */
function exposedMove() {
  const replica = listOf("a", "a", "b");
  replica.mutate((items) => items.move(0, 1), 0);
  const element = [...(replica["state"].root as Node).children.values()][0] as Node;
  const move = (element.children.get(1) as Leaf).items[0] as { place: Position | undefined };
  return { replica, element, move };
}

test("a list with a path of 20,000 steps can be loaded, edited and merged", () => {
  const { replica, move } = exposedMove();
  for (let i = 0; i < 20_000; i++) {
    move.place = replica["state"].positions.intern({
      parent: move.place,
      side: LEFT,
      rank: 0,
      owner: "a",
      start: 1,
      offset: 0,
    });
  }
  const other = Replica.decode(todos, "b", replica.encode());
  other.mutate((items) => items.insert(1).set("c"), 0);
  replica.merge(other.encode());
  assert.deepEqual(replica.value, ["b", "c", "a"]);
});

test("a move or an element without a position is rejected", () => {
  const { replica, move } = exposedMove();
  move.place = undefined;
  assert.throws(() => listOf("b").merge(replica.encode()), /a move without a position/);
  const bytes = Buffer.from(listOf("a", "x").encode());
  // Replace the four bytes of the first position by "no position" and the key "k".
  bytes.set([0, 0, 1, "k".charCodeAt(0)], bytes.indexOf(Uint8Array.of(1, 42, 0, 0)));
  assert.throws(() => listOf("b").merge(bytes), /element without a position/);
});

test("one dot with two different positions reveals a duplicate actor", () => {
  for (const edit of [
    (items: Todos, to: number) => items.insert(to),
    (items: Todos, to: number) => items.move(0, to),
  ]) {
    const [one, twin] = [listOf("a", "x", "y", "z"), listOf("a", "x", "y", "z")];
    one.mutate((items) => edit(items, 1), 0);
    twin.mutate((items) => edit(items, 2), 0);
    twin.mutate((items) => items.push());
    assert.throws(() => Replica.decode(todos, "b", one.encode()).merge(twin.encode()), { code: "duplicateActor" });
  }
});
