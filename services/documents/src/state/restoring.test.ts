import assert from "node:assert/strict";
import { test } from "node:test";

import * as Y from "yjs";

import { copyOf } from "../hooks/readable.ts";
import { replacing } from "./restoring.ts";

function edit(doc: Y.Doc, word: string): Y.Doc {
  doc.getText("text").insert(0, word, { bold: true });
  doc.getMap("map").set("key", new Y.Text(word));
  doc.getMap("map").set(word, 1);
  return doc;
}

const shown = (doc: Y.Doc): unknown => [doc.getText("text").toDelta(), doc.getMap("map").toJSON()];
const copy = (doc: Y.Doc) => copyOf(Y.encodeStateAsUpdate(doc));

test("a replacement shows exactly its content, whatever the document has had and whichever id wins a conflict", () => {
  for (const firstId of [1, 2 ** 32 - 9]) {
    const [doc, backup, other] = [new Y.Doc(), edit(new Y.Doc(), "backup"), edit(new Y.Doc(), "other")];
    Y.applyUpdate(doc, Y.encodeStateAsUpdate(backup));
    for (const [at, wanted] of [backup, other, backup, backup].entries()) {
      if (at % 2 === 0) edit(doc, "typed");
      Y.applyUpdate(doc, replacing(copy(doc), copy(wanted), firstId + at));
      assert.deepEqual(shown(doc), shown(wanted));
    }
  }
});
