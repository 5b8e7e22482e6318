/** Tests that a handle's call which throws has changed nothing. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";

import * as crdt from "../index.ts";
import { type Json, MAX_NESTING } from "../values.ts";
import { type AnyType, type HandleOf, type Type } from "./type.ts";

const { jsonDocument, list, lww, map, mv, Replica, tree } = crdt;

const cycle: unknown[] = [];
cycle.push(cycle);
const PLAIN = [undefined, null, 0, 1, -1, 0.5, Number.MAX_SAFE_INTEGER, 1n, "", "x", "a.1"];
const PATHS = [[], ["list"], ["name", "first", 0], ["name", "first", null], Array(MAX_NESTING).fill("name")];
const ARGUMENTS = [...PLAIN, ...PATHS, cycle, { good: 1, bad: 1n }, [1, undefined]];

function argumentLists(length: number): unknown[][] {
  return length === 0 ? [[]] : argumentLists(length - 1).flatMap((rest) => ARGUMENTS.map((one) => rest.concat([one])));
}

/** Calls each method with every combination of `ARGUMENTS`. `methods` gives each method's number of parameters. */
function testRefusals<H>(
  type: Type<unknown, H>,
  fill: (handle: H) => void,
  methods: { [M in keyof H]?: number },
): void {
  test(`a call that ${type.name} refuses changes nothing`, () => {
    const original = new Replica(type, "a");
    original.mutate(fill, 0);
    const saved = original.encode();
    for (const [method, length] of Object.entries(methods) as [string, number][]) {
      let replica = Replica.decode(type, "a", saved);
      let refusals = 0;
      for (const values of argumentLists(length)) {
        try {
          replica.mutate((handle) => (handle as Record<string, (...all: unknown[]) => void>)[method]!(...values));
        } catch (error) {
          refusals += 1;
          const call = `${method} with ${inspect(values)}`;
          assert.ok(error instanceof TypeError || error instanceof RangeError, call);
          assert.equal(replica.delta(), undefined, call);
          assert.deepEqual(replica.value, original.value, call);
          continue;
        }
        replica = Replica.decode(type, "a", saved);
      }
      assert.ok(refusals > 0, method);
    }
  });
}

testRefusals(jsonDocument, (doc) => doc.set([], { name: "Ada", list: [1, 2] }), {
  set: 2,
  remove: 1,
  insert: 3,
  move: 3,
});
testRefusals(list(crdt.flag), (items) => [items.push(), items.push()], { insert: 1, remove: 1, move: 2 });
testRefusals(tree(crdt.flag), (nodes) => [nodes.create(), nodes.create()], { create: 2, remove: 1, move: 3 });
testRefusals(crdt.mapOf(crdt.map({})), (entries) => entries.create("x"), { create: 1, remove: 1 });
testRefusals(crdt.growCounter, (count) => count.increment(), { increment: 1 });
testRefusals(crdt.upDownCounter, (count) => count.increment(), { increment: 1, decrement: 1 });
testRefusals(crdt.counter, (count) => count.increment(), { increment: 1, decrement: 1 });
testRefusals(crdt.boundedCounter, (count) => count.increment(), { increment: 1, decrement: 1, transfer: 2 });
testRefusals(crdt.growSet.number, (set) => set.add(1), { add: 1 });
testRefusals(crdt.set.string, (set) => set.add("x"), { add: 1, remove: 1 });
testRefusals(crdt.removeWinsSet.number, (set) => set.add(1), { add: 1, remove: 1 });
testRefusals(crdt.twoPhaseSet.string, (set) => set.add("x"), { add: 1, remove: 1 });
testRefusals(lww.string, (register) => register.set("x"), { set: 1 });
testRefusals(lww.boolean, (register) => register.set(true), { set: 1 });
testRefusals(mv.number, (register) => register.set(1), { set: 1 });
testRefusals(mv.json, (register) => register.set(1), { set: 1 });

test("properties that are undefined are omitted, locally and at other replicas", () => {
  const type = crdt.map({ doc: jsonDocument, last: lww.json });
  const replica = new Replica(type, "a");
  const profile = { nick: undefined, homes: [{ zip: undefined, city: "Rome" }] } as unknown as Json;
  replica.mutate(({ doc, last }) => {
    doc.set([], [{ nick: "A" }]);
    doc.set([0], profile);
    doc.insert([], 1, profile);
    last.set(profile);
  }, 0);
  const expected = { homes: [{ city: "Rome" }] };
  assert.deepEqual(replica.value, { doc: [expected, expected], last: expected });
  assert.deepEqual(Replica.decode(type, "b", replica.encode()).value, replica.value);
});

test("a Date, a path with undefined and a fractional index are refused", () => {
  new Replica(crdt.map({ doc: jsonDocument, nodes: tree(crdt.flag) }), "a").mutate(({ doc, nodes }) => {
    doc.set([], [1, 2]);
    nodes.create();
    assert.throws(() => doc.set([0], new Date(0) as never), /Date is not a JSON value/);
    assert.throws(() => doc.set([undefined as never], 1), /the path contains undefined/);
    assert.throws(() => doc.insert([], 0.5, 1), /not an integer/);
    assert.throws(() => doc.move([], 0, 0.5), /not an integer/);
    assert.throws(() => nodes.create(undefined, 0.5), /not an integer/);
  }, 0);
});

test("a schema that could not be read again is refused, and the deepest that can is read with the deepest JSON", () => {
  const nested = <T>(count: number, wrap: (inner: T) => T, inner: T): T =>
    count === 0 ? inner : wrap(nested(count - 1, wrap, inner));
  const deepest = nested<AnyType>(100, list, jsonDocument);
  assert.throws(() => new Replica(list(deepest), "a"), /nests at most 100 deep/);
  assert.throws(() => new Replica(map({ "\uD800": jsonDocument }), "a"), /unpaired surrogate/);
  const replica = new Replica(deepest, "a");
  const json = nested<Json>(63, (inner) => [inner], 1);
  // The casts are safe because the schema consists of 100 lists around a JSON document.
  const push = (handle: unknown): unknown => (handle as { push(): unknown }).push();
  replica.mutate((root) => (nested(100, push, root) as HandleOf<typeof jsonDocument>).set([], json), 1);
  assert.deepEqual(Replica.decode(deepest, "b", replica.encode()).value, replica.value);
});
