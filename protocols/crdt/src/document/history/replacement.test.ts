import assert from "node:assert/strict";
import { test } from "node:test";

import * as Y from "yjs";

import { Doc, replacementOf } from "../index.ts";

function docOf(source: Y.Doc): Doc {
  const doc = new Doc({ client: 0 });
  doc.apply(Y.encodeStateAsUpdate(source));
  return doc;
}

function merged(client: number, ...sources: Y.Doc[]): Y.Doc {
  const doc = new Y.Doc();
  for (const source of sources) Y.applyUpdate(doc, Y.encodeStateAsUpdate(source));
  doc.clientID = client;
  return doc;
}

function replace(doc: Y.Doc, wanted: Y.Doc): void {
  Y.applyUpdate(doc, replacementOf(docOf(doc), docOf(wanted)));
}

function edit(doc: Y.Doc, word: string): Y.Doc {
  doc.getText("text").insert(0, word, { bold: true });
  doc.getMap("map").set("key", new Y.Text(word));
  doc.getMap("map").set(word, 1);
  return doc;
}

const shown = (doc: Y.Doc): unknown => [doc.getText("text").toDelta(), doc.getMap("map").toJSON()];

test("replicas with different edits that replace their content by the same one get it once", () => {
  // The highest and the lowest client ids win and lose every conflict between the values of a key.
  for (const client of [1, 2 ** 32 - 4]) {
    const backup = edit(merged(client), "backup");
    const [one, other] = [edit(merged(client + 1, backup), "one"), edit(merged(client + 2, backup), "other")];
    replace(one, backup);
    replace(other, backup);
    for (const doc of [one, other, merged(0, one, other), merged(0, other, one, backup)]) {
      assert.deepEqual(shown(doc), shown(backup));
    }
  }
});

test("content appears once although one of the replicas that replace by it already shows it", () => {
  const other = edit(merged(1), "old");
  const one = edit(merged(2, other), "new");
  const wanted = merged(0, one);
  replace(one, wanted);
  replace(other, wanted);
  assert.deepEqual(shown(merged(0, one, other)), shown(wanted));
});

test("a replacement is visible although the document has the same one among its deleted content", () => {
  const [doc, first, second] = [merged(1), edit(merged(2), "first"), edit(merged(3), "second")];
  for (const wanted of [first, second, first, first]) {
    replace(doc, wanted);
    assert.deepEqual(shown(doc), shown(wanted));
  }
});

test("the same content can replace a document again after it was edited", () => {
  const [doc, wanted] = [edit(merged(1), "old"), edit(merged(2), "new")];
  const late = merged(3, doc);
  replace(doc, wanted);
  replace(edit(doc, "edited"), wanted);
  replace(late, wanted);
  assert.deepEqual(shown(merged(0, doc, late)), shown(wanted));
});

test("a replacement does not depend on the order in which its content was put together", () => {
  const parts = [merged(1), merged(2)];
  for (const [at, part] of parts.entries()) {
    part.getText(`text ${at}`).insert(0, "text");
    part.getMap("map").set(`key ${at}`, at);
  }
  const [one, other] = [parts, parts.toReversed()].map((order) => {
    const wanted = new Doc({ client: 0 });
    for (const part of order) wanted.apply(Y.encodeStateAsUpdate(part));
    return replacementOf(new Doc({ client: 0 }), wanted);
  });
  assert.deepEqual(one, other);
});
