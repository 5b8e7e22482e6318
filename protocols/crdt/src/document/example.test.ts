import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { Doc, load, type Nested, save, SharedArray, SharedMap, SharedText, UndoManager } from "./index.ts";

test("the example in the README runs", () => {
  // region: text
  const [alice, bob] = [new Doc({ client: 1 }), new Doc({ client: 2 })];
  alice.onUpdate((update, origin) => origin === "bob" || bob.apply(update, "alice"));
  bob.onUpdate((update, origin) => origin === "alice" || alice.apply(update, "bob"));
  const text = alice.root("body", SharedText);
  text.observe(({ delta, isLocal }) => assert.ok(delta.length > 0 || isLocal));
  text.insert(0, "Hello world");
  bob.root("body", SharedText).format(6, 5, { bold: true });
  const undo = new UndoManager(alice, { scope: [text] });
  text.insert(11, "!");
  undo.undo();
  const stored = load(save(alice), { client: 3 }); // its text is there before its structure is read
  // endregion
  assert.equal(bob.root("body", SharedText).toString(), "Hello world");
  assert.deepEqual(text.toDelta()[1], { insert: "world", attributes: { bold: true } });
  assert.equal(stored.root("body", SharedText).toString(), "Hello world");
});

test("the example of a nested document runs", () => {
  // region: map
  const doc = new Doc({ client: 1 });
  const card = doc.root("card", SharedMap);
  card.set("title", "Groceries");
  card.set("notes", SharedText.draft("milk"));
  card.open("notes", SharedText)?.insert(4, ", bread");
  // endregion
  assert.deepEqual(card.toJSON(), { title: "Groceries", notes: "milk, bread" });
});

test("the example of a move runs", () => {
  const doc = new Doc({ client: 1 });
  // region: move
  const [todo, done] = [doc.root("todo", SharedArray), doc.root("done", SharedArray)];
  todo.push(SharedMap.draft({ title: "Groceries" }));
  doc.transact(() => {
    const card = todo.get(0) as Nested;
    done.push(card.copy());
    todo.delete(0);
  });
  // endregion
  assert.deepEqual([todo.toJSON(), done.toJSON()], [[], [{ title: "Groceries" }]]);
});

test("the example of a restored backup runs", () => {
  const doc = new Doc({ client: 1 });
  const peer = new Doc({ client: 2 });
  doc.root("body", SharedText).insert(0, "saved");
  // region: restore
  const backup = save(doc);
  doc.root("body", SharedText).insert(5, " and lost"); // only a peer still has this
  peer.apply(doc.encode());
  const restored = load(backup, { client: 3 }); // not 1: its ids are in use at the peer
  restored.root("body", SharedText).insert(0, "restored: ");
  restored.apply(peer.encode(restored.stateVector()));
  assert.equal(restored.root("body", SharedText).toString(), "restored: saved and lost");
  // endregion
});

test("the documentation shows code that runs", () => {
  const root = new URL("../../../../", import.meta.url);
  const read = (path: string): string => readFileSync(new URL(path, root), "utf8");
  for (const document of ["protocols/crdt/README.md", "protocols/crdt/src/document/PROTOCOL.md"]) {
    const blocks = [...read(document).matchAll(/<!-- (\S+)#(\S+) -->\n+```ts\n([^]*?)\n```/g)];
    assert.ok(blocks.length > 0, document);
    for (const [, source, region, block] of blocks) {
      const lines = read(source!).split("\n");
      const start = lines.findIndex((line) => line.trim() === `// region: ${region}`);
      const length = lines.slice(start).findIndex((line) => line.trim() === "// endregion");
      const body = lines.slice(start + 1, start + length).map((line) => line.slice(2));
      assert.equal(block, body.join("\n"), `${document}: ${region}`);
    }
  }
});
