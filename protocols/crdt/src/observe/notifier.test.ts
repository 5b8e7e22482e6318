/** Tests `observe` (crdt-P11) and `sync` (crdt-P12). */

import assert from "node:assert/strict";
import { test } from "node:test";

import {
  applyChanges,
  type ValueChange,
  type Connection,
  counter,
  list,
  lww,
  map,
  mapOf,
  Replica,
  set,
  tree,
} from "../index.ts";
import { type AnyReplica, History, RELEASES, SEEDS } from "../releases.fixture.ts";

test("a view that is kept only by events equals the value, and earlier views stay as they were", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const history = new History(seed, RELEASES);
    for (let phase = 0; phase < 3; phase++) {
      const stops = history.replicas.map((replica, i) => {
        let [view, value] = [replica.value, replica.value];
        const stop = replica.observe((changes) => {
          const next = applyChanges(view, changes);
          assert.deepEqual(view, value);
          [view, value] = [next, replica.value];
          assert.deepEqual(view, value, `seed ${seed}`);
        });
        return () => {
          stop();
          // A decoded replica has no caches, so this also catches a fault that the view and `value` share.
          assert.deepEqual(view, Replica.decode(RELEASES[i]!, "x", replica.encode()).value);
        };
      });
      for (let i = 0; i < 50; i++) history.step();
      for (const stop of stops) stop();
      for (let i = 0; i < 10; i++) history.step();
    }
  }
});

test("a change has the path of the part that changed, at the author and after a merge", () => {
  const type = map({
    todos: list(map({ title: lww.string, tags: set.string })),
    stock: mapOf(counter),
    folders: tree(lww.string),
  });
  const [here, there] = [new Replica(type, "here"), new Replica(type, "there")];
  const heard: unknown[] = [];
  for (const replica of [here, there]) replica.observe((changes, { local }) => heard.push([local, changes]));
  const expect = (edit: (root: typeof here.root) => void, ...changes: ValueChange[]): void => {
    here.mutate(edit, 0);
    there.merge(here.encode(there.version));
    assert.deepEqual(heard.splice(0), [
      [true, changes],
      [false, changes],
    ]);
  };
  const value = { title: undefined, tags: new Set() };
  for (const index of [0, 1]) expect(({ todos }) => todos.push(), { type: "insert", path: ["todos", index], value });
  expect(({ todos }) => todos.at(1).title.set("a"), { type: "set", path: ["todos", 1, "title"], value: "a" });
  expect(({ todos }) => todos.at(1).title.set("a"));
  expect(({ todos }) => todos.at(1).tags.add("x"), { type: "add", path: ["todos", 1, "tags"], value: "x" });
  expect(({ todos }) => todos.remove(0), { type: "remove", path: ["todos", 0] });
  expect(({ stock }) => stock.at("milk").increment(2), { type: "set", path: ["stock", "milk"], value: 2 });
  expect(({ stock }) => stock.remove("milk"), { type: "remove", path: ["stock", "milk"] });
  here.mutate(({ folders }) => folders.create(folders.create()));
  there.merge(here.delta());
  heard.length = 0;
  expect(({ folders }) => folders.at(folders.children(folders.children()[0])[0]!).set("b"), {
    type: "set",
    path: ["folders", 0, "children", 0, "value"],
    value: "b",
  });
  there.merge(here.encode());
  here.mutate(() => {});
  assert.deepEqual(heard, []);
});

test("reporting one edit of a long list reads only the element that changed", () => {
  let reads = 0;
  // A frozen type cannot be patched, so reads are counted where every element passes: in the list's `placeOf`.
  const plain = list(lww.number);
  const counting: typeof plain = Object.create(plain, {
    placeOf: { value: (...all: Parameters<typeof plain.placeOf>) => (reads++, plain.placeOf(...all)) },
  });
  const author = new Replica(plain, "author");
  author.mutate((items) => Array.from({ length: 2000 }, (_, i) => items.push().set(i)), 0);
  const viewer = Replica.decode(counting, "viewer", author.delta()!);
  viewer.observe(() => viewer.root.at(0).value);
  assert.equal(viewer.root.length, 2000);
  reads = 0;
  author.mutate((items) => items.at(1000).set(-1), 0);
  viewer.merge(author.delta());
  assert.equal(reads, 2);
});

test("a listener that edits or throws does not disturb the others", () => {
  const replica = new Replica(list(lww.number), "a");
  replica.observe(() => {
    if (replica.root.length === 1) replica.mutate((items) => items.insert(0).set(2), 0);
    throw new Error("from a listener");
  });
  let view = replica.value;
  replica.observe((changes) => (view = applyChanges(view, changes)));
  assert.throws(() => replica.mutate((items) => items.push().set(1), 0), /from a listener/);
  assert.deepEqual(view, [2, 1]);
});

/** A channel that keeps the order of messages, and loses those in flight when it is closed. */
class Channel {
  readonly queues: Uint8Array[][] = [[], []];
  readonly ends: readonly Connection[];

  constructor(...replicas: readonly AnyReplica[]) {
    this.ends = replicas.map((replica, i) => replica.sync((message) => this.queues[1 - i]!.push(message)));
  }

  deliver(side: number): boolean {
    const message = this.queues[side]!.shift();
    if (message !== undefined) this.ends[side]!.receive(message);
    return message !== undefined;
  }
}

function drain(channels: readonly Channel[]): void {
  while (channels.some((channel) => channel.deliver(0) || channel.deliver(1)));
}

test("connected replicas converge in a line and in a ring, although channels break", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const history = new History(seed, RELEASES);
    const { replicas, random } = history;
    const open = (i: number): Channel => new Channel(replicas[i]!, replicas[(i + 1) % 4]!);
    const channels = Array.from({ length: 3 + (seed % 2) }, (_, i) => open(i));
    for (let i = 0; i < 600; i++) {
      const at = random.below(channels.length);
      if (random.chance(1, 6)) history.edit();
      else if (random.chance(29, 30)) channels[at]!.deliver(random.below(2));
      else {
        for (const end of channels[at]!.ends) end.close();
        channels[at] = open(at);
      }
    }
    drain(channels);
    replicas[0]!.stable(replicas[0]!.version);
    drain(channels);
    for (const replica of replicas) assert.deepEqual(replica.encode(), replicas[0]!.encode(), `seed ${seed}`);
  }
});

test("a connection sends each edit once, stops when it is closed, and rejects other messages", () => {
  const [a, b] = [new Replica(mapOf(counter), "a"), new Replica(mapOf(counter), "b")];
  a.mutate((all) => Array.from({ length: 100 }, (_, i) => all.at(`key ${i}`).increment()));
  const channel = new Channel(a, b);
  drain([channel]);
  a.mutate((all) => all.at("x").increment());
  assert.ok(channel.queues[1]![0]!.length < 40);
  channel.deliver(1);
  assert.deepEqual([channel.queues, b.value], [[[], []], a.value]);
  for (const bytes of [[], [9], [0, 5], [1, 2]]) {
    assert.throws(() => channel.ends[0]!.receive(Uint8Array.from(bytes).buffer), { code: "malformed" });
  }
  channel.ends[0]!.close();
  a.mutate((all) => all.at("x").increment());
  assert.deepEqual(channel.queues, [[], []]);
});

test("a peer of a later release may append something to its first message", () => {
  const [ours, later] = [new Replica(counter, "ours"), new Replica(counter, "later")];
  ours.mutate((count) => count.increment());
  const [toOurs, toLater]: [Uint8Array[], Uint8Array[]] = [[], []];
  const theirEnd = later.sync((message) => toOurs.push(message));
  ours.sync((message) => toLater.push(message)).receive(Uint8Array.of(...toOurs[0]!, 1, 2, 3));
  for (const message of toLater) theirEnd.receive(message);
  assert.equal(later.value, 1);
});

test("an edit whose send has thrown arrives with the next message", () => {
  const [a, b] = [new Replica(set.string, "a"), new Replica(set.string, "b")];
  const channel = new Channel(a, b);
  drain([channel]);
  const queue = channel.queues[1]!;
  // Pushing to a frozen queue throws, as sending does on a data channel whose buffer is full.
  Object.freeze(queue);
  assert.throws(() => a.mutate((all) => all.add("first")), TypeError);
  channel.queues[1] = [];
  a.mutate((all) => all.add("second"));
  drain([channel]);
  assert.deepEqual(b.value, new Set(["first", "second"]));
});

test("a Blob from a WebSocket is rejected with the setting that avoids it", () => {
  const connection = new Replica(counter, "a").sync(() => {});
  // @ts-expect-error The data of a WebSocket's event is untyped, so no compiler stops this in an application.
  assert.throws(() => connection.receive(new Blob([])), /binaryType/);
});

test("delta throws while an update listener or a connection takes the edits, and works again afterwards", () => {
  const [here, there] = [new Replica(counter, "here"), new Replica(counter, "there")];
  const refusal = { name: "TypeError", message: /together with onUpdate or sync/ };
  const stop = here.onUpdate((update) => there.merge(update));
  here.mutate((count) => count.increment());
  assert.throws(() => here.delta(), refusal);
  stop();
  const connection = here.sync(() => {});
  there.sync((version) => connection.receive(version));
  assert.throws(() => here.delta(), refusal);
  connection.close();
  here.mutate((count) => count.increment());
  there.merge(here.delta());
  assert.equal(there.value, 2);
});
