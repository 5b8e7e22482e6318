/**
 * Scenarios that implementations often get wrong (counters, registers, flags, sets, maps, deltas).
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import {
  boundedCounter,
  counter,
  CrdtError,
  disableWinsFlag,
  flag,
  jsonDocument,
  list,
  LIMITS,
  lww,
  map,
  mapOf,
  mv,
  removeWinsSet,
  Replica,
  set,
  twoPhaseSet,
  type Type,
  upDownCounter,
} from "../index.ts";

/** Creates replicas of one type. They exchange changes only when the test tells them to. */
function replicas<Value, Handle>(type: Type<Value, Handle>, count = 2): Replica<Value, Handle>[] {
  return ["a", "b", "c"].slice(0, count).map((actor) => new Replica(type, actor));
}

function sync<Value, Handle>(...all: readonly Replica<Value, Handle>[]): void {
  for (let round = 0; round < 2; round++) {
    for (const one of all) for (const other of all) if (one !== other) one.merge(other.encode());
  }
  for (const one of all) assert.deepEqual(one.value, all[0]!.value);
}

/** Edits and returns the delta. */
function edit<Value, Handle>(
  replica: Replica<Value, Handle>,
  change: (handle: Handle) => void,
  wallMs: number = 0,
): Uint8Array {
  replica.mutate(change, wallMs);
  return replica.delta()!;
}

test("a merged counter has the sum over all actors, each counted once", () => {
  const [a, b] = replicas(upDownCounter);
  const delta = edit(a!, (n) => n.increment(5));
  edit(b!, (n) => n.decrement(2));
  b!.merge(delta);
  b!.merge(delta);
  b!.merge(a!.encode());
  assert.equal(b!.value, 3);
});

test("a reset removes the increments that were merged before it, not concurrent ones", () => {
  const [a, b] = replicas(counter);
  edit(a!, (n) => n.increment(5));
  sync(a!, b!);
  edit(a!, (n) => n.increment(2));
  edit(b!, (n) => n.reset());
  sync(a!, b!);
  assert.equal(a!.value, 2);
});

test("a reset also spares concurrent increments after garbage collection has combined the stable dots", () => {
  const [a, b] = replicas(counter);
  for (let i = 0; i < 5; i++) edit(a!, (n) => n.increment());
  sync(a!, b!);
  assert.equal(a!.stable(b!.version), 4);
  assert.equal(a!.value, 5);
  edit(a!, (n) => n.increment(2));
  edit(b!, (n) => n.reset());
  sync(a!, b!);
  assert.equal(a!.value, 2);
});

test("a counter that was removed from a map and created again starts at zero, and its old value does not return", () => {
  const [a, b] = replicas(mapOf(counter));
  edit(a!, (m) => m.at("x").increment(100));
  sync(a!, b!);
  const stale = b!.encode();
  edit(a!, (m) => m.remove("x"));
  edit(a!, (m) => m.at("x").increment());
  a!.merge(stale);
  sync(a!, b!);
  assert.deepEqual(b!.value, { x: 1 });
});

test("in an add-wins set, a concurrent addition wins over a removal", () => {
  const [a, b] = replicas(set.string);
  edit(a!, (s) => s.add("x"));
  sync(a!, b!);
  edit(a!, (s) => s.remove("x"));
  edit(b!, (s) => s.add("x"));
  sync(a!, b!);
  assert.ok(a!.root.has("x"));
});

test("in a remove-wins set, the removal wins, and the element can be added again", () => {
  const [a, b] = replicas(removeWinsSet.string);
  edit(a!, (s) => s.remove("x"));
  edit(b!, (s) => s.add("x"));
  sync(a!, b!);
  assert.ok(!a!.root.has("x"));
  edit(a!, (s) => s.add("x"));
  sync(a!, b!);
  assert.ok(b!.root.has("x"));
});

test("removing an unknown element has no effect", () => {
  const [a, b] = replicas(set.string);
  edit(a!, (s) => s.add("x"));
  b!.mutate((s) => s.remove("x"));
  assert.equal(b!.delta(), undefined);
  sync(a!, b!);
  assert.ok(b!.root.has("x"));
});

test("an element that was added again survives when the delta of its first addition arrives late", () => {
  const [a, b] = replicas(set.string);
  const old = edit(a!, (s) => s.add("x"));
  const removal = edit(a!, (s) => s.remove("x"));
  b!.merge(removal);
  const again = edit(a!, (s) => s.add("x"));
  b!.merge(again);
  b!.merge(old);
  assert.ok(b!.root.has("x"));
  const c = new Replica(set.string, "c");
  for (const delta of [removal, old]) c.merge(delta);
  assert.ok(!c.root.has("x"), "the removal came first and still counts");
});

test("a key that is removed during a concurrent edit keeps only the edited part", () => {
  const [a, b] = replicas(mapOf(map({ title: lww.string, done: flag, tags: set.string })));
  edit(a!, (m) => {
    m.create("t").title.set("milk");
    m.at("t").tags.add("shop");
  });
  sync(a!, b!);
  edit(a!, (m) => m.remove("t"));
  edit(b!, (m) => m.at("t").done.enable());
  sync(a!, b!);
  assert.deepEqual(a!.value["t"], { title: undefined, done: true, tags: new Set() });
});

test("removing a part and then the key that contains it leaves no metadata, in any order of arrival", () => {
  const type = mapOf(mapOf(set.string));
  const [a] = replicas(type);
  const deltas = [
    edit(a!, (m) => m.at("x").at("y").add("z")),
    edit(a!, (m) => m.at("x").remove("y")),
    edit(a!, (m) => m.remove("x")),
  ];
  for (const order of [
    [0, 1, 2],
    [0, 2, 1],
    [1, 0, 2],
    [1, 2, 0],
    [2, 0, 1],
    [2, 1, 0],
  ]) {
    const late = new Replica(type, "late");
    for (const i of order) if (deltas[i] !== undefined) late.merge(deltas[i]);
    assert.deepEqual(late.value, {});
  }
});

test("a path with a concurrent object and plain value keeps both until the next write", () => {
  const [a, b] = replicas(jsonDocument);
  edit(a!, (doc) => doc.set([], {}));
  sync(a!, b!);
  edit(a!, (doc) => doc.set(["k"], { deep: 1 }));
  edit(b!, (doc) => doc.set(["k"], "plain"));
  sync(a!, b!);
  assert.deepEqual(a!.value, { k: { deep: 1 } });
  edit(b!, (doc) => doc.remove(["k"]));
  sync(a!, b!);
  assert.deepEqual(a!.value, {});
});

test("equal times are ordered by actor, not by value", () => {
  const [a, b] = replicas(lww.string);
  edit(a!, (r) => r.set("zzzz"), 7);
  edit(b!, (r) => r.set("a"), 7);
  sync(a!, b!);
  assert.equal(a!.value, "a");
});

test("a write wins over those that it depends on, whatever the clocks say", () => {
  const [a, b] = replicas(lww.string);
  edit(a!, (r) => r.set("first"), 3_600_000);
  sync(a!, b!);
  edit(b!, (r) => r.set("second"), 5);
  sync(a!, b!);
  assert.equal(a!.value, "second");
});

test("a write survives a concurrent clear", () => {
  const [a, b] = replicas(lww.string);
  edit(a!, (r) => r.set("x"), 1);
  sync(a!, b!);
  edit(a!, (r) => r.clear(), 9);
  edit(b!, (r) => r.set("y"), 9);
  sync(a!, b!);
  assert.equal(b!.value, "y");
});

test("a write to a multi-value register only replaces the values that were merged before it", () => {
  const [a, b, c] = replicas(mv.string, 3);
  edit(a!, (r) => r.set("a"));
  edit(b!, (r) => r.set("b"));
  sync(a!, b!);
  assert.deepEqual(a!.value.toSorted(), ["a", "b"]);
  edit(c!, (r) => r.set("c"));
  edit(a!, (r) => r.set("both"));
  sync(a!, b!, c!);
  assert.deepEqual(b!.value.toSorted(), ["both", "c"]);
});

test("of a concurrent enable and disable, flag keeps the enable and disableWinsFlag the disable", () => {
  for (const [type, expected] of [
    [flag, true],
    [disableWinsFlag, false],
  ] as const) {
    const [a, b] = replicas(type as typeof flag);
    edit(a!, (f) => f.enable());
    sync(a!, b!);
    edit(a!, (f) => f.disable());
    edit(b!, (f) => f.enable());
    sync(a!, b!);
    assert.equal(a!.value, expected);
  }
});

test("a remove-wins set keeps a removal's tombstone until it is stable, and then collects it", () => {
  const [a, b] = replicas(removeWinsSet.string);
  edit(a!, (s) => s.add("x"));
  edit(a!, (s) => s.remove("x"));
  sync(a!, b!);
  const kept = a!.encode().length;
  assert.equal(a!.stable(b!.version), 1);
  assert.ok(a!.encode().length < kept);
  edit(a!, (s) => s.add("x"));
  sync(a!, b!);
  assert.ok(b!.root.has("x"), "a collected tombstone has no effect at other replicas");
});

test("elements that were added in one change can be removed individually", () => {
  const [a, b] = replicas(set.string);
  const both = edit(a!, (s) => {
    s.add("x");
    s.add("y");
  });
  const removal = edit(a!, (s) => s.remove("x"));
  b!.merge(removal);
  b!.merge(both);
  assert.deepEqual([...b!.value], ["y"]);
});

test("an element of a two-phase set never returns", () => {
  const [a, b] = replicas(twoPhaseSet.string);
  edit(a!, (s) => assert.ok(s.add("x")));
  sync(a!, b!);
  edit(a!, (s) => assert.ok(s.remove("x")));
  sync(a!, b!);
  b!.mutate((s) => assert.ok(!s.add("x")));
  assert.equal(b!.delta(), undefined);
});

test("a bounded counter never transfers more rights than there are", () => {
  const [a, b, c] = replicas(boundedCounter, 3);
  edit(a!, (n) => n.increment(10));
  edit(a!, (n) => assert.ok(n.transfer("b", 6)));
  sync(a!, b!, c!);
  assert.deepEqual([a!.root.rights(), b!.root.rights(), c!.root.rights()], [4, 6, 0]);
  edit(a!, (n) => assert.ok(n.decrement(4)));
  edit(b!, (n) => {
    assert.ok(!n.decrement(7));
    assert.ok(n.decrement(6));
  });
  c!.mutate((n) => assert.ok(!n.decrement()));
  sync(a!, b!, c!);
  assert.equal(a!.value, 0);
  assert.throws(() => mapOf(boundedCounter), /cannot be in a map/);
});

test("an element with two concurrent moves appears once; moved and removed, it is gone", () => {
  const [a, b] = replicas(list(lww.string));
  edit(a!, (l) => ["1", "2", "3", "4"].forEach((text) => l.push().set(text)));
  sync(a!, b!);
  edit(a!, (l) => l.move(0, 3), 1);
  edit(b!, (l) => l.move(0, 1), 2);
  sync(a!, b!);
  assert.deepEqual(a!.value, ["2", "1", "3", "4"]);
  edit(a!, (l) => l.move(1, 3));
  edit(b!, (l) => l.remove(1));
  sync(a!, b!);
  assert.deepEqual(a!.value, ["2", "3", "4"]);
});

test("an element that is edited during a concurrent removal keeps its position and the edit", () => {
  const [a, b] = replicas(list(lww.string));
  edit(a!, (l) => ["1", "2", "3"].forEach((text) => l.push().set(text)));
  sync(a!, b!);
  edit(a!, (l) => l.remove(1));
  edit(b!, (l) => l.at(1).set("two"));
  sync(a!, b!);
  assert.deepEqual(a!.value, ["1", "two", "3"]);
});

test("one dot with two items is detected, and the replica is unchanged", () => {
  const [a, twin] = [new Replica(lww.string, "a"), new Replica(lww.string, "a")];
  const b = new Replica(lww.string, "b");
  edit(a, (r) => r.set("x"));
  edit(twin, (r) => r.set("y"));
  edit(twin, (r) => r.set("z"));
  b.merge(a.encode());
  const before = b.encode();
  const forged = new Replica(mv.string, "a");
  edit(forged, (r) => r.set("y"));
  assert.throws(() => b.merge(forged.encode()), { code: "wrongType" });
  const other = new Replica(lww.string, "a");
  edit(other, (r) => r.set("other"));
  const c = new Replica(lww.string, "c");
  edit(c, (r) => r.set("c"));
  const mixed = new Replica(lww.string, "d");
  mixed.merge(other.encode());
  mixed.merge(c.encode());
  assert.throws(() => b.merge(mixed.encode()), { code: "duplicateActor" });
  assert.deepEqual(b.encode(), before);
});

test("changes beyond the limits for future times are rejected without an effect", () => {
  const source = new Replica(lww.string, "a");
  const deltas = [1, 2, 3, 4, 5, 6].map((n) => edit(source, (r) => r.set(String(n)), 120_000));
  const limited = new Replica(lww.string, "b", { ...LIMITS, gaps: 1, actors: 1, aheadCounters: 5 });
  const before = limited.encode();
  assert.throws(() => limited.merge(deltas[0], 1_000), { code: "ahead" });
  assert.throws(() => limited.merge(deltas[5]), { code: "ahead" });
  assert.deepEqual(limited.encode(), before);
  limited.merge(deltas[1]);
  assert.throws(() => limited.merge(deltas[3]), { code: "gap" });
  const stranger = new Replica(lww.string, "c");
  assert.throws(() => limited.merge(edit(stranger, (r) => r.set("?"))), { code: "tooManyActors" });
  limited.merge(source.encode());
  assert.equal(limited.value, "6");
});

test("a time above the maximum, or later than the latest time in the header, is malformed", () => {
  const b = new Replica(lww.string, "b");
  const late = [3, ...Array<number>(7).fill(0xff), 0x01, 0, 0, 0];
  assert.throws(() => b.merge(Uint8Array.from(late)), CrdtError);
  assert.throws(() => b.mutate((r) => r.set("x"), 2 ** 48), /RangeError: wallMs/);
  const c = new Replica(lww.string, "c");
  edit(c, (r) => r.set("w"), 100);
  edit(c, (r) => r.set("x"));
  const bytes = c.encode();
  assert.deepEqual([...bytes.subarray(1, 3)], [100, 1]);
  bytes[2] = 0; // Sets the header's time to before the write's time.
  assert.throws(() => b.merge(bytes), { code: "malformed" });
});

for (const field of ["title", "note"] as const) {
  test(`after a clock that is a year ahead has written the ${field}, the later title and the later move still win`, () => {
    const DAY_MS = 86_400_000;
    const [friday, monday, ahead] = replicas(map({ title: lww.string, note: lww.string, steps: list(lww.number) }), 3);
    edit(ahead!, (page) => page[field].set("next year"), 365 * DAY_MS);
    edit(ahead!, ({ steps }) => [1, 2, 3].forEach((n) => steps.push().set(n)), 365 * DAY_MS);
    sync(friday!, monday!, ahead!);
    for (const text of ["Mon", "Monday"]) edit(monday!, ({ title }) => title.set(text), DAY_MS);
    edit(monday!, ({ steps }) => steps.move(0, 1), DAY_MS);
    edit(friday!, ({ title }) => title.set("Friday"), 5 * DAY_MS);
    edit(friday!, ({ steps }) => steps.move(0, 2), 5 * DAY_MS);
    sync(friday!, monday!, ahead!);
    assert.deepEqual([ahead!.value.title, ahead!.value.steps], ["Friday", [2, 3, 1]]);
  });
}
