import assert from "node:assert/strict";
import { test } from "node:test";

import { receiveWithValues, snapshotWithValues } from "@quorate/consensus";
import { encode } from "@quorate/kernel";
import * as Y from "yjs";

import { authorsOf } from "./authors.ts";
import { commandCodec, type DocumentCommand, type Edit } from "./commands.ts";
import { DocumentStore } from "./document-store.ts";

function newStore() {
  const store = new DocumentStore();
  let timeMs = 0;
  const apply = (command: DocumentCommand) => store.apply(encode(commandCodec, command), { timeMs: ++timeMs });
  /** Makes an edit by `user` that inserts one letter. */
  const edit = (user: string, more: Partial<Edit> = {}) => {
    const doc = new Y.Doc();
    doc.getText("text").insert(0, "x");
    const update = Y.encodeStateAsUpdate(doc);
    const author = { user, epoch: 0 };
    const edits = [{ name: "a", schema: 0, isFirst: false, update, author, ...more }];
    const result = apply({ type: "edits", edits });
    return result.type === "edits" && result.results[0]!.type;
  };
  return { store, apply, edit };
}

function copyOf(store: DocumentStore): DocumentStore {
  const snapshot = snapshotWithValues(store);
  const sink = receiveWithValues(store);
  for (let piece = snapshot.next(); piece !== undefined; piece = snapshot.next()) sink.write(piece);
  snapshot.close();
  sink.finish();
  const copy = new DocumentStore();
  copy.install(sink.machine);
  return copy;
}

test("a receipt confirms only the changes and users up to its version", () => {
  const { store, apply, edit } = newStore();
  const pending = () => store.changes.pending.get("a");
  edit("ann");
  edit("bob");
  const delivered = pending()!;
  edit("bob");
  apply({ type: "delivered", receipts: [delivered] });
  assert.deepEqual(pending()!.users, [{ user: "bob", version: pending()!.version, context: undefined }]);
  apply({ type: "delivered", receipts: [pending()!, delivered] });
  assert.deepEqual([pending(), store.changes.bytes], [undefined, 0]);
});

test("a load has no effect on a document that exists or was deleted", () => {
  const { store, apply, edit } = newStore();
  edit("", { load: { type: "row", unloads: 0 } });
  edit("", { load: { type: "row", unloads: 0 } });
  assert.deepEqual([store.documents.get("a")!.edits, store.changes.pending.size], [1, 0]);
  apply({ type: "delete", name: "a" });
  edit("", { load: { type: "row", unloads: 0 } });
  assert.equal(store.size, 0);
});

test("a revocation refuses the edits of earlier sessions of that user only", () => {
  const { apply, edit } = newStore();
  apply({ type: "revoke", user: "ann" });
  const again = edit("", { author: { user: "ann", epoch: 1 } });
  assert.deepEqual([edit("ann"), edit("bob"), again], ["refused", "done", "done"]);
});

test("revoking a document refuses the edits of all its earlier sessions, and no others", () => {
  const { apply, edit } = newStore();
  apply({ type: "revokeDocument", document: "a" });
  const again = edit("", { author: { user: "ann", epoch: 1 } });
  assert.deepEqual([edit("ann"), again, edit("ann", { name: "b" })], ["refused", "done", "done"]);
});

test("a version has the authors since the one before it, also those of removed versions", () => {
  const { store, apply, edit } = newStore();
  for (let i = 0; i < 30; i++) {
    edit("ann");
    edit(`user ${i}`);
    apply({ type: "keep", name: "a", label: `${i}` });
  }
  const document = store.documents.get("a")!;
  for (const { timeMs } of document.versions.slice(0, 10))
    apply({ type: "removeVersion", name: "a", versionMs: timeMs });
  const authors = document.versions.map(({ timeMs }) => authorsOf(document, timeMs));
  assert.deepEqual(authors.at(-1), ["ann", "user 29"]);
  assert.equal(new Set(authors.flat()).size, 31);
});

test("a snapshot has the pending changes, revocations and authors", () => {
  const { store, apply, edit } = newStore();
  edit("", { author: { user: "ann", epoch: 0, context: '"token"' } });
  apply({ type: "revoke", user: "bob" });
  apply({ type: "revokeDocument", document: "bob" });
  const copy = copyOf(store);
  assert.deepEqual([copy.changes, copy.revocations], [store.changes, store.revocations]);
  assert.deepEqual(copy.documents.get("a")!.authors, [{ user: "ann", timeMs: 1 }]);
  assert.equal(copy.digest(), store.digest());
});

test("a deletion that is repeated without a context keeps the context of the first call", () => {
  const { store, apply, edit } = newStore();
  edit("ann");
  const command = { type: "delete", name: "a" } as const;
  apply({ type: "awaited", command, context: '"token"' });
  apply({ type: "awaited", command });
  assert.equal(store.changes.contextOf("a"), '"token"');
});
