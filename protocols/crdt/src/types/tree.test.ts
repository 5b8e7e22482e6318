/** Scenarios with trees. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import {
  disableWinsFlag,
  lww,
  map,
  mapOf,
  type NodeName,
  removeWinsSet,
  Replica,
  ROOT,
  tree,
  type TreeNode,
} from "../index.ts";

const type = tree(lww.string);
type Tree = Replica<readonly TreeNode<string | undefined>[], ReturnType<typeof type.handle>>;

function replicas(count: number): Tree[] {
  return ["a", "b", "c"].slice(0, count).map((actor) => new Replica(type, actor));
}

function sync(...all: readonly Tree[]): void {
  for (let round = 0; round < 2; round++) {
    for (const one of all) for (const other of all) if (one !== other) one.merge(other.encode());
  }
  for (const one of all) assert.deepEqual(one.value, all[0]!.value);
}

/** The tree as text, `x(y z)`, with the values as names. */
function draw(nodes: readonly TreeNode<string | undefined>[]): string {
  return nodes.map(({ value, children }) => (children.length > 0 ? `${value}(${draw(children)})` : value)).join(" ");
}

/** Creates nodes under the root with these values. */
function plant(replica: Tree, ...values: readonly string[]): NodeName[] {
  const names: NodeName[] = [];
  replica.mutate((handle) => {
    for (const value of values) {
      const node = handle.create();
      handle.at(node).set(value);
      names.push(node);
    }
  }, 0);
  return names;
}

test("of two concurrent moves that would create a cycle, the later one has no effect", () => {
  const [a, b] = replicas(2);
  const [x, y] = plant(a!, "x", "y");
  sync(a!, b!);
  a!.mutate((handle) => handle.move(x!, y!), 1);
  b!.mutate((handle) => handle.move(y!, x!), 2);
  sync(a!, b!);
  assert.equal(draw(a!.value), "y(x)");
});

test("a node moved out of a removed parent survives; a node moved into it is removed", () => {
  const [a, b] = replicas(2);
  const [parent, inner, outer] = plant(a!, "parent", "inner", "outer");
  a!.mutate((handle) => handle.move(inner!, parent!), 0);
  sync(a!, b!);
  a!.mutate((handle) => handle.remove(parent!), 10);
  b!.mutate((handle) => handle.move(inner!, ROOT), 20);
  sync(a!, b!);
  assert.equal(draw(a!.value), "outer inner");
  const [other] = plant(a!, "other");
  sync(a!, b!);
  a!.mutate((handle) => handle.remove(other!), 30);
  b!.mutate((handle) => handle.move(outer!, other!), 40);
  sync(a!, b!);
  assert.equal(draw(a!.value), "inner");
});

test("a cycle of moves by three replicas is broken at the latest move", () => {
  const [a, b, c] = replicas(3);
  const [x, y, z] = plant(a!, "x", "y", "z");
  sync(a!, b!, c!);
  a!.mutate((handle) => handle.move(x!, y!), 1);
  b!.mutate((handle) => handle.move(y!, z!), 2);
  c!.mutate((handle) => handle.move(z!, x!), 3);
  sync(a!, b!, c!);
  assert.equal(draw(a!.value), "z(y(x))");
});

test("a node keeps its parent if its move has no effect, and does not move to the root", () => {
  const [a, b] = replicas(2);
  const [folder, x, y] = plant(a!, "folder", "x", "y");
  a!.mutate((handle) => {
    handle.move(x!, folder!);
    handle.move(y!, folder!);
  }, 0);
  sync(a!, b!);
  a!.mutate((handle) => handle.move(x!, y!), 100);
  b!.mutate((handle) => handle.move(y!, x!), 200);
  sync(a!, b!);
  assert.equal(draw(a!.value), "folder(y(x))");
});

test("siblings keep their order by index after moves", () => {
  const [a, b] = replicas(2);
  const names = plant(a!, "1", "2", "3", "4");
  sync(a!, b!);
  a!.mutate((handle) => handle.move(names[3]!, ROOT, 0), 5);
  b!.mutate((handle) => handle.move(names[0]!, ROOT, 3), 5);
  sync(a!, b!);
  assert.equal(draw(a!.value), "4 2 3 1");
});

test("a node cannot be moved under itself, and a removed node does not exist", () => {
  const [a] = replicas(1);
  const [x, y] = plant(a!, "x", "y");
  a!.mutate((handle) => {
    assert.ok(handle.move(y!, x!));
    assert.ok(!handle.move(x!, y!));
    handle.remove(x!);
    assert.ok(!handle.has(y!));
    assert.throws(() => handle.at(y!));
  }, 0);
});

test("three thousand moves are replayed once after a late one, and stable ones are collected", () => {
  const [a, b] = replicas(2);
  const names = plant(a!, ...Array.from({ length: 50 }, (_, i) => String(i)));
  sync(a!, b!);
  b!.mutate((handle) => handle.move(names[0]!, names[1]!), 10);
  const random = new Random(1);
  a!.mutate((handle) => {
    for (let i = 0; i < 3_000; i++) {
      handle.move(names[random.below(50)]!, [ROOT, ...names][random.below(51)]!);
    }
  }, 1_000);
  sync(a!, b!);
  const before = a!.encode().length;
  const shape = draw(a!.value);
  assert.ok(a!.stable(b!.version) > 1_500);
  assert.equal(draw(a!.value), shape);
  assert.ok(a!.encode().length < before / 15);
  sync(a!, b!);
  assert.deepEqual(a!.encode(), b!.encode());
});

test("a key that has only the records of removals does not exist, so collecting them changes no value", () => {
  const schema = map({
    trees: mapOf(type),
    nested: mapOf(map({ folders: type, isOn: disableWinsFlag })),
    sets: mapOf(mapOf(removeWinsSet.string)),
  });
  const replica = new Replica(schema, "a");
  replica.mutate(({ trees, nested, sets }) => {
    for (const notes of [trees.at("notes"), nested.at("notes").folders]) notes.remove(notes.create());
    nested.at("notes").isOn.disable();
    sets.at("notes").at("tags").add("old");
    sets.at("notes").at("tags").remove("old");
  }, 1);
  const empty = { trees: {}, nested: {}, sets: {} };
  assert.deepEqual(replica.value, empty);
  assert.ok(replica.stable(replica.version) > 0);
  assert.deepEqual(replica.value, empty);
});

test("random creations, moves and removals among siblings give the order that an array has", () => {
  const [a] = replicas(1);
  const random = new Random(7);
  const expected: NodeName[] = [];
  a!.mutate((handle) => {
    for (let step = 0; step < 1000; step++) {
      const kind = expected.length === 0 ? 0 : random.below(4);
      const [node] = kind < 2 ? [] : expected.splice(random.below(expected.length), 1);
      const index = random.below(expected.length + 1);
      if (node === undefined) expected.splice(index, 0, handle.create(ROOT, index));
      else if (kind === 3) handle.remove(node);
      else {
        assert.throws(() => handle.move(node, ROOT, expected.length + 1), RangeError);
        handle.move(node, ROOT, index);
        expected.splice(index, 0, node);
      }
      assert.deepEqual(handle.children(), expected);
    }
  }, 0);
  assert.deepEqual(Replica.decode(type, "b", a!.encode()).value, a!.value);
});

test("an edit among many siblings looks at only a few of them", (t) => {
  const [a] = replicas(1);
  const names = plant(a!, ...Array.from({ length: 4000 }, () => ""));
  a!.mutate((handle) => {
    // The tree looks up the position of each sibling that it compares.
    const lookups = t.mock.method(Map.prototype, "get");
    handle.create();
    handle.move(names[2000]!, ROOT, 3000);
    handle.remove(names[3500]!);
    lookups.mock.restore();
    assert.ok(lookups.mock.callCount() < 1000, String(lookups.mock.callCount()));
  }, 0);
});
