/** Tests that schemas can change (crdt-P9). */

import assert from "node:assert/strict";
import { test } from "node:test";

import { counter, CrdtError, flag, list, lww, map, mapOf, Replica, set } from "./index.ts";
import { History, LATEST, RELEASES, SEEDS } from "./releases.fixture.ts";

const first = list(map({ title: lww.string }));
const second = list(map({ title: lww.string, done: flag, tags: set.string }));

test("an added field reads as empty in stored data and in the deltas of old replicas", () => {
  const old = new Replica(first, "old");
  old.mutate((todos) => todos.push().title.set("pack"), 0);
  const expected = [{ title: "pack", done: false, tags: new Set() }];
  assert.deepEqual(Replica.decode(second, "new", old.encode()).value, expected);
  const fresh = new Replica(second, "new");
  fresh.merge(old.delta());
  assert.deepEqual(fresh.value, expected);
});

test("an old replica hides, stores and forwards unknown fields, and removes them with their element", () => {
  const author = new Replica(second, "author");
  author.mutate((todos) => ["a", "b"].forEach((tag) => todos.push().tags.add(tag)));
  const old = new Replica(first, "old");
  old.merge(author.delta());
  assert.deepEqual(old.value, [{ title: undefined }, { title: undefined }]);
  const restarted = Replica.decode(first, "old", old.encode());
  restarted.mutate((todos) => todos.remove(0));
  author.merge(restarted.delta());
  const expected = [{ title: undefined, done: false, tags: new Set(["b"]) }];
  assert.deepEqual(author.value, expected);
  assert.deepEqual(Replica.decode(second, "reader", restarted.encode()).value, expected);
});

test("a changed type is rejected with the name of the field, and the replica is unchanged", () => {
  const [text, number] = [map({ todos: first }), map({ todos: list(map({ title: counter })) })];
  const author = new Replica(text, "author");
  author.mutate(({ todos }) => todos.push().title.set("pack"), 0);
  const error = {
    code: "wrongType",
    message: /field "todos\.\*\.title" has the type counter in this replica, but lww\.string in/,
  };
  assert.throws(() => Replica.decode(number, "new", author.encode()), error);
  const reader = new Replica(number, "new");
  assert.throws(() => reader.merge(author.delta()), error);
  assert.deepEqual(reader.encode(), new Replica(number, "new").encode());
  const keyed = new Replica(map({ todos: mapOf(flag) }), "keyed");
  assert.throws(() => keyed.merge(author.encode()), /"todos" has the type mapOf .* but list/);
});

test("an old replica rejects a second type for a field that it only forwards", () => {
  const [a, b] = [new Replica(map({ x: counter }), "a"), new Replica(map({ x: flag }), "b")];
  a.mutate(({ x }) => x.increment());
  b.mutate(({ x }) => x.enable());
  const old = new Replica(map({}), "old");
  old.merge(a.delta());
  assert.throws(() => old.merge(b.delta()), { code: "wrongType", message: /"x"/ });
});

test("replicas of different releases converge, and lose nothing that the latest release can read", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const history = new History(seed, RELEASES);
    // The witness hears from every author directly, so no older release stands between it and a change.
    const witness = new Replica(LATEST, "witness");
    for (let i = 0; i < 150; i++) {
      history.step();
      if (i % 20 === 0) history.restart();
      for (const replica of history.replicas) witness.merge(replica.encode(witness.version));
    }
    history.converge();
    for (const [i, replica] of history.replicas.entries()) {
      assert.deepEqual(replica.encode(), witness.encode(), `seed ${seed}`);
      assert.deepEqual(replica.value, Replica.decode(RELEASES[i]!, "x", witness.encode()).value);
    }
  }
});

test("damaged bytes with unknown fields are rejected without an effect, or are another valid state", () => {
  const history = new History(1, [LATEST]);
  for (let i = 0; i < 12; i++) history.edit();
  const [bytes, { random }] = [history.one().encode(), history];
  const empty = new Replica(RELEASES[0]!, "old").encode();
  for (let i = 0; i < 300 * SEEDS; i++) {
    const old = new Replica(RELEASES[0]!, "old");
    try {
      old.merge(bytes.with(random.below(bytes.length), random.below(random.chance(1, 2) ? 30 : 256)));
    } catch (error) {
      assert.ok(error instanceof CrdtError, String(error));
      assert.deepEqual(old.encode(), empty);
    }
    assert.deepEqual(Replica.decode(RELEASES[0]!, "old", old.encode()).value, old.value);
  }
});
