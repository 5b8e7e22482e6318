/** Saving and loading: whatever was saved can be loaded, and loading does not make later edits larger. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { VersionVector } from "@quorate/clocks";

import { State } from "./causal/state.ts";
import { Leaf } from "./causal/stores.ts";
import { write } from "./codec.ts";
import {
  boundedCounter,
  counter,
  type HandleOf,
  type Json,
  jsonDocument,
  list,
  lww,
  map,
  Replica,
  ROOT,
  set,
  tree,
} from "./index.ts";

test("an edit of a list is about as large after 3,500 reloads as after ten", () => {
  const type = list(lww.string);
  let replica = new Replica(type, "9f2c41d07be3");
  const sizes = Array.from({ length: 3500 }, () => {
    replica = Replica.decode(type, replica.actor, replica.encode());
    replica.mutate((todos) => {
      todos.push().set("pack");
      if (todos.length > 3) todos.remove(0);
    }, 1);
    return replica.delta()!.length;
  });
  assert.ok(Math.max(...sizes) <= sizes[9]! + 12);
});

test("new actors do not enlarge moves, tree nodes or JSON elements at either end", () => {
  const type = map({ steps: list(counter), folders: tree(counter), json: jsonDocument });
  let replica = new Replica(type, "100");
  replica.mutate(({ steps, json }) => [steps.push(), steps.push(), json.set([], [])], 0);
  const sizes = Array.from({ length: 60 }, (_, visit) => {
    replica = Replica.decode(type, String(101 + visit), replica.encode());
    replica.mutate(({ steps, folders, json }) => {
      steps.move(0, 1);
      for (const index of [0, 2 * visit + 1]) {
        folders.create(ROOT, index);
        json.insert([], index, null);
      }
    }, 1 + visit);
    return replica.delta()!.length;
  });
  assert.ok(Math.max(...sizes) <= sizes[9]! + 12);
});

test("two actors' runs do not interleave, even if each reloads after every insertion", () => {
  const type = list(lww.string);
  const runs = ["a", "b"].map((actor) => {
    let replica = new Replica(type, actor);
    for (const n of [1, 2, 3]) {
      replica = Replica.decode(type, actor, replica.encode());
      replica.mutate((items) => items.push().set(actor + n), 0);
    }
    return replica.encode();
  });
  assert.deepEqual(Replica.decode(type, "c", runs).value, ["a1", "a2", "a3", "b1", "b2", "b3"]);
});

/** Returns a saved counter of 0 that this many actors have edited. Making each one's edit would take minutes. */
function editedBy(actors: number): Uint8Array {
  const state = new State("0", new Leaf());
  const { context } = state;
  for (let i = 0; i < actors; i++) context.addRange(state.intern(String(i)), 1, 1);
  return write(counter, state, {
    context,
    merged: context,
    written: state,
    after: VersionVector.empty,
    touched: undefined,
  });
}

test("a new actor can load what the last possible actor has saved, and only its edit is refused", () => {
  const last = Replica.decode(counter, "last", editedBy(65_534));
  last.mutate((count) => count.increment());
  const reader = Replica.decode(counter, "reader", last.encode());
  assert.throws(() => reader.mutate((count) => count.increment()), { code: "tooManyActors" });
  const stranger = new Replica(counter, "stranger");
  stranger.mutate((count) => count.increment());
  for (const full of [last, reader]) assert.throws(() => full.merge(stranger.encode()), { code: "tooManyActors" });
  last.mutate((count) => count.increment());
  reader.merge(last.delta());
  assert.equal(reader.value, 2);
});

test("a lower limit of actors does not keep a state from loading, or its actors from editing", () => {
  const [a, b] = ["0", "1"].map((actor) => Replica.decode(counter, actor, editedBy(5), { actors: 2 }));
  a!.mutate((count) => count.increment());
  b!.merge(a!.delta());
  assert.equal(b!.value, 1);
});

function nested(depth: number): Json {
  return depth === 1 ? 0 : [nested(depth - 1)];
}

test("a value that could not be loaded again is refused when it is written", () => {
  const type = map({
    json: lww.json,
    document: jsonDocument,
    ids: set.number,
    price: lww.number,
    stock: boundedCounter,
    folders: tree(lww.string),
  });
  const replica = new Replica(type, "a");
  replica.mutate(({ json, document }) => [json.set(nested(64)), document.set([], nested(64))], 0);
  const saved = replica.encode();
  const edits: readonly ((handle: HandleOf<typeof type>) => unknown)[] = [
    ({ json }) => json.set(nested(65)),
    ({ json }) => json.set({ due: [undefined] } as never),
    ({ json }) => json.set(Array<Json>(1)),
    ({ ids }) => ids.add("seven" as never),
    ({ price }) => price.set(1n as never),
    ({ stock }) => stock.transfer("", 0),
    ({ folders }) => folders.create(null as never),
    ({ folders }) => folders.create("no such node"),
  ];
  for (const edit of edits) assert.throws(() => replica.mutate(edit, 0), /^(Type|Range)Error/, String(edit));
  assert.deepEqual(replica.encode(), saved);
  assert.deepEqual(Replica.decode(type, "b", saved).value, replica.value);
});

test("the updates of edits and merges restore a replica under its own actor", () => {
  const [a, b] = [new Replica(counter, "a"), new Replica(counter, "b")];
  a.mutate((count) => count.increment());
  const saved = [a.encode()];
  const stop = a.onUpdate((update) => saved.push(update));
  b.merge(a.encode());
  b.mutate((count) => count.increment(2));
  a.mutate((count) => count.increment(4));
  a.merge(b.encode(a.version));
  a.stable(a.version);
  assert.deepEqual(Replica.decode(counter, "a", saved).encode(), a.encode());
  stop();
  a.mutate((count) => count.reset());
  assert.equal(Replica.decode(counter, "a", saved).value, 7);
});
