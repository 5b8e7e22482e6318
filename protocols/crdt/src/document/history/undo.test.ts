import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";
import { Doc, load, save, SharedMap, SharedText, UndoManager } from "../index.ts";
import { OurPeer, YjsPeer } from "../peers.fixture.ts";
import { randomEdit } from "../random-edit.fixture.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 25);

test("undo reverts the user's own typing, not that of others", () => {
  const [mine, theirs] = [new Doc({ client: 1 }), new Doc({ client: 2 })];
  const text = mine.root("t", SharedText);
  const undo = new UndoManager(mine);
  text.insert(0, "hello");
  theirs.apply(mine.encode());
  theirs.root("t", SharedText).insert(2, "-x-");
  mine.apply(theirs.encode());
  assert.equal(text.toString(), "he-x-llo");
  assert.ok(undo.undo());
  assert.equal(text.toString(), "-x-");
  assert.ok(undo.redo());
  assert.equal(text.toString(), "he-x-llo");
  theirs.apply(mine.encode(theirs.stateVector()));
  assert.equal(theirs.root("t", SharedText).toString(), "he-x-llo");
});

test("changes in a short time are one step; cut() begins another", () => {
  let now = 0;
  const doc = new Doc({ client: 1 });
  const text = doc.root("t", SharedText);
  const undo = new UndoManager(doc, { now: () => now, scope: [text] });
  text.insert(0, "a");
  now += 100;
  text.insert(1, "b");
  undo.cut();
  text.insert(2, "c");
  doc.root("m", SharedMap).set("outside", 1);
  undo.undo();
  assert.equal(text.toString(), "ab");
  undo.undo();
  assert.equal(text.toString(), "");
  assert.equal(undo.canUndo, false);
  assert.equal(doc.root("m", SharedMap).get("outside"), 1);
});

test("Yjs reads documents after undo and redo with the same content", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Random(seed);
    const ours = new OurPeer(1);
    const undo = new UndoManager(ours.doc);
    for (let step = 0; step < 60; step++) {
      if (random.chance(1, 3)) undo[random.chance(2, 3) ? "undo" : "redo"]();
      else ours.run(randomEdit(random, seed % 3 > 0));
    }
    const yjs = new YjsPeer(2);
    const copy = new OurPeer(3);
    yjs.apply(ours.encode());
    copy.apply(ours.encode());
    assert.deepEqual(yjs.state(), ours.state(), `seed ${seed}`);
    assert.deepEqual(copy.state(), ours.state(), `seed ${seed}`);
  }
});

interface Pair {
  readonly a: OurPeer;
  readonly b: OurPeer;
  readonly undo: UndoManager;
  readonly sync: () => void;
}

/** Creates two replicas with the same content, and an undo manager for the first. */
function pairOf(start: (a: OurPeer) => void): Pair {
  const [a, b] = [new OurPeer(1), new OurPeer(2)];
  const sync = (): void => {
    for (let i = 0; i < 2; i++) {
      b.apply(a.encode(b.stateVector()));
      a.apply(b.encode(a.stateVector()));
    }
    assert.deepEqual(a.state(), b.state());
  };
  start(a);
  sync();
  return { a, b, undo: new UndoManager(a.doc), sync };
}

test("restored text that was split by typing is undone as a whole", () => {
  const doc = new Doc({ client: 1 });
  const text = doc.root("t", SharedText);
  const undo = new UndoManager(doc);
  text.insert(0, "hello");
  text.delete(0, 5);
  undo.undo();
  text.insert(2, "-");
  undo.undo();
  undo.undo();
  assert.equal(text.toString(), "");
});

test("text that was deleted before others were formatted is restored without their formatting", () => {
  const doc = new Doc({ client: 1 });
  const text = doc.root("t", SharedText);
  text.insert(0, "abc");
  const undo = new UndoManager(doc, { now: () => 0 });
  text.delete(1, 1);
  text.insert(1, "-");
  text.format(0, 3, { bold: true });
  undo.undo();
  assert.equal(text.toString(), "abc");
  assert.ok(text.toDelta().every((step) => !("attributes" in step)));
});

test("undoing a write that won against a concurrent one leaves a value", () => {
  // Of two concurrent values for a key, the one from the higher client id wins.
  const { a, b, sync } = pairOf(({ map }) => {
    map.set("x", 1);
  });
  const undo = new UndoManager(b.doc);
  a.map.set("x", 2);
  b.map.set("x", 3);
  sync();
  assert.equal(a.map.get("x"), 3);
  undo.undo();
  sync();
  assert.equal(a.map.get("x"), 1);
});

test("undo does not overwrite a value that another user has set since", () => {
  const { a, b, undo, sync } = pairOf(({ map }) => {
    map.set("k", 0);
  });
  a.map.set("k", 1);
  sync();
  b.map.set("k", 2);
  sync();
  a.map.set("k", 3);
  undo.undo();
  assert.equal(a.map.get("k"), 2);
  assert.equal(undo.undo(), false);
  assert.equal(a.map.get("k"), 2);
});

test("undo does not bring back a key that another user has deleted since", () => {
  const { a, b, undo, sync } = pairOf(({ map }) => {
    map.set("k", 0);
  });
  a.map.set("k", 1);
  sync();
  b.map.delete("k");
  sync();
  undo.undo();
  assert.equal(a.map.has("k"), false);
});

test("undo of formatting leaves that of others, and removes all of its own", () => {
  const bold = { bold: true };
  const grown = pairOf(({ text }) => {
    text.insert(0, "abcdef");
  });
  grown.a.text.format(0, 4, bold);
  grown.sync();
  grown.b.text.format(4, 2, bold);
  grown.sync();
  grown.undo.undo();
  grown.sync();
  const expected = [{ insert: "abcd" }, { insert: "ef", attributes: bold }];
  assert.deepEqual(grown.a.text.toDelta(), expected);

  const cut = pairOf(({ text }) => {
    text.insert(0, "abcdef");
  });
  cut.a.text.format(0, 6, bold);
  cut.sync();
  cut.b.text.format(2, 2, { bold: null });
  cut.b.text.insert(1, "-");
  cut.sync();
  cut.undo.undo();
  cut.sync();
  assert.deepEqual(cut.a.text.toDelta(), [{ insert: "a-bcdef" }]);
});

test("what others write into a deleted type is restored with it, in any order of arrival", () => {
  for (const isKnown of [false, true]) {
    const { a, b, undo, sync } = pairOf(({ map }) => {
      map.set("k", SharedText.draft("hello"));
    });
    a.map.delete("k");
    const text = b.map.open("k", SharedText)!;
    text.insert(5, " worlds");
    if (isKnown) a.apply(b.encode(a.stateVector()));
    text.delete(11, 1);
    if (isKnown) for (const update of b.take()) a.apply(update);
    sync();
    undo.undo();
    sync();
    assert.deepEqual(b.map.toJSON(), { k: "hello world" });
  }
});

test("what others have written before they received the deletion arrives after its undo, and is kept", () => {
  const { a, b, undo, sync } = pairOf(({ map }) => {
    map.set("k", SharedText.draft("hello"));
  });
  a.map.delete("k");
  undo.undo();
  b.map.open("k", SharedText)!.insert(5, " world");
  for (const update of b.take()) a.apply(update);
  assert.deepEqual(a.map.toJSON(), { k: "hello world" });
  sync();
  assert.ok(undo.redo());
  sync();
  assert.deepEqual(b.map.toJSON(), { k: " world" });
});

test("undoing the creation of a type leaves what others have written in it", () => {
  const { a, b, undo, sync } = pairOf(() => undefined);
  a.map.set("card", SharedMap.draft({ title: "mine", text: SharedText.draft("my ") }));
  sync();
  b.map.open("card", SharedMap)!.open("text", SharedText)!.insert(3, "theirs");
  sync();
  undo.undo();
  sync();
  assert.deepEqual(a.map.toJSON(), { card: { text: "theirs" } });
});

test("deleted content is freed as soon as no undo manager can restore it", () => {
  const doc = new Doc({ client: 1 });
  const text = doc.root("t", SharedText);
  const [first, second] = [new UndoManager(doc), new UndoManager(doc, { maxSteps: 2 })];
  const isKept = (): boolean => Buffer.from(doc.encode()).includes("secret");
  text.insert(0, "secret");
  text.delete(0, 6);
  assert.ok(isKept());
  first.close();
  assert.ok(isKept(), "the other one needs it");
  text.insert(0, "x");
  assert.ok(isKept());
  text.insert(1, "y");
  assert.equal(isKept(), false, "the step is beyond the limit");
  text.insert(0, "secret");
  text.delete(0, 6);
  assert.ok(second.undo());
  assert.equal(text.toString(), "secretxy");
  assert.ok(second.undo());
  assert.ok(isKept(), "for redo");
  text.insert(0, "z");
  assert.equal(isKept(), false);
  text.insert(0, "secret");
  text.delete(0, 6);
  const copy = load(save(doc), { client: 2 });
  assert.equal(Buffer.from(copy.encode()).includes("secret"), false, "after loading");
  second.close();
  assert.equal(isKept(), false);
  assert.equal(copy.encode().length, doc.encode().length);
});

test("updates that were applied within a transaction are not undone", () => {
  const [mine, theirs] = [new Doc({ client: 1 }), new Doc({ client: 2 })];
  const text = mine.root("t", SharedText);
  theirs.root("t", SharedText).insert(0, "theirs");
  const undo = new UndoManager(mine);
  mine.transact(() => {
    mine.apply(theirs.encode(), "net");
  });
  assert.equal(undo.canUndo, false);
  theirs.root("t", SharedText).delete(0, 3);
  mine.transact(() => {
    text.insert(0, "mine ");
    text.delete(5, 1);
    mine.apply(theirs.encode(), "net");
    text.insert(0, "all ");
  });
  assert.equal(text.toString(), "all mine irs");
  undo.undo();
  assert.equal(text.toString(), "tirs");
});
