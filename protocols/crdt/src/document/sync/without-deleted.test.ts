import assert from "node:assert/strict";
import { test } from "node:test";

import * as Y from "yjs";

import { Doc } from "../core/doc.ts";
import { withoutDeleted } from "./without-deleted.ts";

test("text that was typed into a paragraph which another client has deleted is not passed on", () => {
  const [owner, typist, reader, server] = [new Y.Doc(), new Y.Doc(), new Y.Doc(), new Doc({ client: 0 })];
  owner.getArray("paragraphs").push([new Y.Text()]);
  Y.applyUpdate(typist, Y.encodeStateAsUpdate(owner));
  const known = Y.encodeStateVector(typist);
  typist.getArray<Y.Text>("paragraphs").get(0).insert(0, "secret");
  owner.getArray("paragraphs").delete(0);
  const [deletion, late] = [Y.encodeStateAsUpdate(owner), Y.encodeStateAsUpdate(typist, known)];
  for (const update of [deletion, late]) server.apply(update);

  const passed = withoutDeleted(server, late);
  const hasText = (update: Uint8Array): boolean => new TextDecoder().decode(update).includes("secret");
  assert.deepEqual([hasText(late), hasText(passed)], [true, false]);
  for (const update of [deletion, passed]) Y.applyUpdate(reader, update);
  assert.deepEqual(Y.encodeStateVector(reader), Y.encodeStateVector(typist));
});
