/** Cursors, versions and sync messages, compared with Yjs. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";
import * as Y from "yjs";

import {
  type Cursor,
  cursorAt,
  decodeCursor,
  decodeSnapshot,
  diffUpdate,
  Doc,
  docAt,
  DocumentError,
  encodeCursor,
  encodeSnapshot,
  includes,
  mergeUpdates,
  resolveCursor,
  SharedText,
  stateVectorOf,
  snapshotOf,
} from "../index.ts";
import { OurPeer, YjsPeer } from "../peers.fixture.ts";
import { randomEdit } from "../random-edit.fixture.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 12);

/** Updates of two replicas that edited concurrently. */
function someUpdates(seed: number): { readonly updates: Uint8Array[]; readonly random: Random } {
  const random = new Random(seed);
  const peers = [new OurPeer(3), new OurPeer(9)];
  const updates: Uint8Array[] = [];
  for (let step = 0; step < 40; step++) {
    const [one, other] = random.chance(1, 2) ? peers : peers.toReversed();
    one!.run(randomEdit(random, true));
    const made = one!.take();
    updates.push(...made);
    if (random.chance(1, 2)) for (const update of made) other!.apply(update);
  }
  return { updates, random };
}

test("merged updates equal those of Yjs, gaps included", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { updates, random } = someUpdates(seed);
    const some = updates.filter(() => random.chance(3, 4));
    const merged = mergeUpdates(some);
    assert.deepEqual(merged, Y.mergeUpdates(some.length === 1 ? [...some, some[0]!] : some), `seed ${seed}`);
    assert.deepEqual(stateVectorOf(merged), Y.encodeStateVectorFromUpdate(merged), `seed ${seed}`);
    const partly = mergeUpdates(updates.slice(0, updates.length / 2));
    const known = stateVectorOf(partly);
    const whole = mergeUpdates(updates);
    assert.deepEqual(diffUpdate(whole, known), Y.diffUpdate(whole, known), `seed ${seed}`);
    const [ours, yjs] = [new OurPeer(1), new YjsPeer(1)];
    for (const peer of [ours, yjs]) {
      // After the first part of the update, both replicas delete format marks that have become redundant. So the result
      // may differ from applying the whole update at once.
      peer.apply(partly);
      peer.apply(diffUpdate(whole, known));
    }
    assert.deepEqual(ours.state(), yjs.state(), `seed ${seed}`);
  }
});

test("includes() is true for every applied update, even a pending one, and for no other", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { updates, random } = someUpdates(seed);
    const doc = new Doc({ client: 1, cleansUp: false });
    const given = updates.filter(() => random.chance(2, 3));
    const rest = updates.filter((update) => !given.includes(update));
    for (const update of given) doc.apply(update);
    assert.ok(given.every((update) => includes(doc, update)));
    assert.ok(includes(doc, mergeUpdates(given)));
    assert.ok(includes(doc, doc.encode()));
    for (const update of rest) {
      const before = doc.encode();
      const isKnown = includes(doc, update);
      doc.apply(update);
      assert.equal(isKnown, Buffer.compare(before, doc.encode()) === 0, `seed ${seed}`);
    }
  }
});

test("cursors stay valid and have the same encoding in both", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Random(seed);
    const ours = new OurPeer(1);
    for (let i = 0; i < 20; i++) ours.run(randomEdit(random, true));
    const yjs = new YjsPeer(2);
    yjs.apply(ours.encode());
    const cursors: Cursor[] = [];
    for (let at = 0; at <= ours.text.length; at++) {
      cursors.push(cursorAt(ours.text, at, "right"), cursorAt(ours.text, at, "left"));
    }
    for (let i = 0; i < 10; i++) ours.run(randomEdit(random, true));
    yjs.apply(ours.encode(yjs.stateVector()));
    for (const cursor of cursors) {
      const bytes = encodeCursor(cursor);
      assert.deepEqual(decodeCursor(bytes), cursor);
      const here = resolveCursor(ours.doc, cursor);
      const there = Y.createAbsolutePositionFromRelativePosition(Y.decodeRelativePosition(bytes), yjs.doc);
      assert.equal(here?.index, there?.index, `seed ${seed}`);
    }
  }
});

test("a version restores the old document", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Random(seed);
    const peer = new OurPeer(1, false);
    for (let i = 0; i < 30; i++) peer.run(randomEdit(random, true));
    const state = peer.state();
    const bytes = encodeSnapshot(snapshotOf(peer.doc));
    const yjs = new YjsPeer(2, false);
    yjs.apply(peer.encode());
    assert.deepEqual(bytes, Y.encodeSnapshot(Y.snapshot(yjs.doc)), `seed ${seed}`);
    for (let i = 0; i < 30; i++) peer.run(randomEdit(random, true));
    const after = peer.encode();
    const past = new OurPeer(3, false);
    Object.defineProperty(past, "doc", { value: docAt(peer.doc, decodeSnapshot(bytes), 3) });
    assert.deepEqual(past.state(), state, `seed ${seed}`);
    assert.deepEqual(peer.encode(), after, "looking back changes nothing");
  }
  assert.throws(() => docAt(new Doc({ client: 1 }), snapshotOf(new Doc({ client: 2 })), 3), DocumentError);
});

test("a version with content that another replica has freed is rejected", () => {
  const history = new Doc({ client: 3, collects: false });
  const text = history.root("t", SharedText);
  text.insert(0, "abc");
  const version = snapshotOf(history);
  text.delete(0, 2);
  const later = snapshotOf(history);
  const relay = new Doc({ client: 1 });
  relay.apply(history.encode());
  const refilled = new Doc({ client: 4, collects: false });
  refilled.apply(relay.encode());
  assert.throws(() => docAt(refilled, version, 5), { code: "collected" });
  assert.equal(docAt(refilled, later, 5).root("t", SharedText).toString(), "c");
  assert.equal(docAt(history, version, 5).root("t", SharedText).toString(), "abc");
});
