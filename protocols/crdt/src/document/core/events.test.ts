import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import {
  type ChangeEvent,
  type Delta,
  Doc,
  Nested,
  SharedArray,
  SharedMap,
  SharedText,
  UndoManager,
} from "../index.ts";
import { randomEdit } from "../random-edit.fixture.ts";
import { OurPeer } from "../peers.fixture.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 20);

type Unit = readonly [value: unknown, attributes: Record<string, unknown>];

/** Applies a delta to the units of a text. */
function changed(units: readonly Unit[], delta: Delta): Unit[] {
  const result: Unit[] = [];
  let at = 0;
  for (const step of delta) {
    if ("insert" in step) {
      const values = typeof step.insert === "string" ? step.insert.split("") : [step.insert];
      for (const value of values) result.push([value, { ...step.attributes }]);
    } else if ("delete" in step) at += step.delete;
    else {
      for (const [value, attributes] of units.slice(at, at + step.retain)) {
        const all = Object.entries({ ...attributes, ...step.attributes });
        result.push([value, Object.fromEntries(all.filter(([, item]) => item !== null))]);
      }
      at += step.retain;
    }
  }
  return [...result, ...units.slice(at)];
}

test("applying the deltas of a text's events to its old state gives its new state", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Random(seed);
    const peers = [new OurPeer(1), new OurPeer(2)];
    const mirrors = peers.map(({ text }) => {
      const mirror: { units: Unit[] } = { units: [] };
      text.observe(({ delta }) => {
        mirror.units = changed(mirror.units, delta);
      });
      return mirror;
    });
    for (let step = 0; step < 100; step++) {
      const [one, other] = random.chance(1, 2) ? peers : peers.toReversed();
      one!.doc.transact(() => {
        for (let n = random.below(3); n >= 0; n--) one!.run(randomEdit(random, true));
      });
      if (random.chance(1, 3)) other!.apply(one!.encode(other!.stateVector()));
      for (const [i, { text }] of peers.entries()) {
        const expected = changed([], text.toDelta());
        assert.deepEqual(mirrors[i]!.units, expected, `seed ${seed}, step ${step}`);
      }
    }
  }
});

test("events of arrays and maps have values, keys and paths", () => {
  const doc = new Doc({ client: 1 });
  const map = doc.root("m", SharedMap);
  map.set("list", SharedArray.draft([1, 2]));
  map.set("k", "old");
  const events: ChangeEvent[] = [];
  map.observeDeep((all) => events.push(...all));
  doc.transact(() => {
    map.set("k", "new");
    const list = map.get("list");
    assert.ok(list instanceof Nested);
    const array = list.as(SharedArray);
    array.insert(1, ["x"]);
    array.delete(0);
  });
  assert.equal(events.length, 2);
  assert.deepEqual([...events[0]!.keys], [["k", { action: "update", oldValue: "old" }]]);
  assert.deepEqual(events[1]!.path, ["list"]);
  assert.deepEqual(events[1]!.delta, [{ delete: 1 }, { insert: ["x"] }]);
});

test("an observer may change the document and apply updates", () => {
  const other = new Doc({ client: 2 });
  other.root("t", SharedText).insert(0, "other ");
  const doc = new Doc({ client: 1 });
  const text = doc.root("t", SharedText);
  const seen: string[] = [];
  const stop = text.observe(() => {
    seen.push(text.toString());
    if (seen.length === 1) doc.apply(other.encode());
    if (seen.length === 2) text.insert(0, "!");
  });
  text.insert(0, "mine");
  assert.equal(seen.length, 3);
  assert.equal(seen[2], text.toString());
  stop();
  text.insert(0, "?");
  assert.equal(seen.length, 3);
});

test("an observer that throws holds back neither other observers nor the update", () => {
  const [doc, peer] = [new Doc({ client: 1 }), new Doc({ client: 2 })];
  const text = doc.root("t", SharedText);
  const calls: string[] = [];
  text.observe(() => {
    throw new Error("first");
  });
  text.observe(() => calls.push("own"));
  text.observeDeep(() => {
    throw new Error("second");
  });
  doc.onUpdate(() => {
    throw new Error("third");
  });
  doc.onUpdate((update) => {
    peer.apply(update);
  });
  assert.throws(
    () => {
      text.insert(0, "abc");
    },
    (error) => error instanceof AggregateError && error.errors.length === 3,
  );
  assert.deepEqual(calls, ["own"]);
  assert.equal(peer.root("t", SharedText).toString(), "abc");
  peer.root("t", SharedText).observe(() => {
    throw new Error("only");
  });
  assert.throws(() => {
    peer.root("t", SharedText).insert(0, "x");
  }, /^Error: only$/);
});

test("an undo manager with a clock that throws does not hold back the update", () => {
  const [doc, peer] = [new Doc({ client: 1 }), new Doc({ client: 2 })];
  const undo = new UndoManager(doc, {
    now() {
      throw new Error("no clock");
    },
  });
  doc.onUpdate((update) => {
    peer.apply(update);
  });
  assert.throws(() => {
    doc.root("t", SharedText).insert(0, "abc");
  }, /no clock/);
  assert.equal(peer.root("t", SharedText).toString(), "abc");
  undo.close();
});

test("an observer that subscribes again while it is called is called once for each change", () => {
  const doc = new Doc({ client: 1 });
  const text = doc.root("t", SharedText);
  let calls = 0;
  const listen = (): void => {
    const stop = text.observe(() => {
      stop();
      if (++calls < 100) listen();
    });
  };
  listen();
  text.insert(0, "x");
  assert.equal(calls, 1);
  text.insert(0, "y");
  assert.equal(calls, 2);
  let updates = 0;
  const listenToUpdates = (): void => {
    const stop = doc.onUpdate(() => {
      stop();
      if (++updates < 100) listenToUpdates();
    });
  };
  listenToUpdates();
  text.insert(0, "z");
  assert.equal(updates, 1);
});

test("an observer that was removed by another one is not called; one added twice is two", () => {
  const text = new Doc({ client: 1 }).root("t", SharedText);
  const calls: string[] = [];
  const twice = (): void => void calls.push("twice");
  const stops = [text.observe(twice), text.observe(twice)];
  text.observe(() => {
    later();
  });
  const later = text.observe(() => calls.push("later"));
  text.insert(0, "x");
  assert.deepEqual(calls, ["twice", "twice"]);
  stops[0]!();
  text.insert(0, "x");
  assert.deepEqual(calls, ["twice", "twice", "twice"]);
});

test("a transaction that only applies updates is not local", () => {
  const [doc, peer] = [new Doc({ client: 1 }), new Doc({ client: 2 })];
  peer.root("t", SharedText).insert(0, "theirs");
  const seen: boolean[] = [];
  doc.onUpdate((_update, _origin, isLocal) => seen.push(isLocal));
  doc.transact(() => {
    doc.apply(peer.encode());
  });
  doc.transact(() => {
    doc.apply(peer.encode());
    doc.root("t", SharedText).insert(0, "mine");
  });
  assert.deepEqual(seen, [false, true]);
});

test("the insertion that gives a list its block index is reported in the event", () => {
  const doc = new Doc({ client: 1 });
  const array = doc.root("a", SharedArray);
  const mirror: unknown[] = [];
  array.observe(({ delta }) => {
    let at = 0;
    for (const step of delta) {
      if ("retain" in step) at += step.retain;
      else if ("insert" in step) mirror.splice(at, 0, ...(step.insert as unknown[]));
    }
  });
  // Each insertion at the start is an item of its own.
  for (let i = 0; i < 300; i++) array.insert(0, [i]);
  assert.deepEqual(mirror, array.toJSON());
});
