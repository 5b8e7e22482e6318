import assert from "node:assert/strict";
import { test } from "node:test";

import * as Y from "yjs";

import { checkCost, Doc, SharedArray } from "../index.ts";

const LINES = 2000;

/** Builds a document by inserting lines, each at the next of the given positions. */
function written(client: number, positions: readonly number[]): Doc {
  const doc = new Doc({ client });
  const list = doc.root("lines", SharedArray);
  for (let line = 0; line < LINES; line++) {
    const at = positions[line % positions.length]!;
    list.insert(Math.min(at, list.length), [line]);
  }
  return doc;
}

test("lines that two people have inserted at the top are merged in linear time", () => {
  const [ann, bob] = [written(1, [0]), written(2, [0])];
  const update = bob.encode();
  checkCost(ann, update, 2 * LINES);
  checkCost(bob, ann.encode(), 2 * LINES);
  ann.apply(update);
  const yjs = new Y.Doc();
  Y.applyUpdate(yjs, ann.encode());
  assert.deepEqual(ann.root("lines", SharedArray).toJSON(), yjs.getArray("lines").toJSON());
});

test("an update that takes quadratic time is refused, and the document is unchanged", () => {
  const [ann, bob] = [written(1, [0]), written(2, [0, 3])];
  const before = ann.encode();
  assert.throws(() => checkCost(ann, bob.encode(), (LINES * LINES) / 4), { code: "too-large" });
  checkCost(ann, bob.encode(), LINES * LINES);
  assert.deepEqual(ann.encode(), before);
});

test("pending structs count towards the cost only of an update that unblocks them", (t) => {
  const ann = written(1, [0]);
  const updates: Uint8Array[] = [];
  const bob = new Doc({ client: 2 });
  bob.onUpdate((update) => updates.push(update));
  const list = bob.root("lines", SharedArray);
  for (let line = 0; line < LINES; line++) list.insert(line % 2 === 0 ? 0 : 1, [line]);
  for (const update of updates.slice(1)) ann.apply(update);
  assert.throws(() => checkCost(ann, updates[0]!, LINES), { code: "too-large" });
  const waiting = t.mock.method(ann, "waiting");
  const other = new Doc({ client: 3 });
  other.root("lines", SharedArray).insert(0, ["one"]);
  checkCost(ann, other.encode(), 2 * LINES);
  assert.equal(waiting.mock.callCount(), 0);
});
