import assert from "node:assert/strict";
import { test } from "node:test";

import { receiveWithValues, SimulatedValueDisk, snapshotWithValues, ValueLost } from "@quorate/consensus";
import { SharedText } from "@quorate/crdt/document";
import { encode, Random } from "@quorate/kernel";
import * as Y from "yjs";

import { commandCodec, type DocumentCommand, type DocumentResult } from "./commands.ts";
import { edited, MINUTE_MS } from "./document-store.fixture.ts";
import { DocumentStore } from "./document-store.ts";
import { restoring } from "./restoring.ts";

function textIn(store: DocumentStore): string {
  const doc = new Y.Doc();
  Y.applyUpdate(doc, store.documents.get("a")!.open().encode());
  return doc.getText("text").toJSON();
}

test("a snapshot has the state at which it was opened, whatever changes while it is read", () => {
  const { store, text, send, apply } = edited();
  text.insert(0, "before");
  send();
  apply({ type: "keep", name: "a", label: "first" });
  const snapshot = snapshotWithValues(store);
  const digest = store.digest();
  text.insert(6, " and after");
  send();
  apply({ type: "delete", name: "a" });
  const sink = receiveWithValues(store);
  for (let piece = snapshot.next(); piece !== undefined; piece = snapshot.next()) sink.write(piece);
  snapshot.close();
  sink.finish();
  const other = new DocumentStore();
  other.install(sink.machine);
  assert.equal(textIn(other), "before");
  assert.equal(other.digest(), digest);
  assert.deepEqual(
    other.documents.get("a")!.versions.map(({ label }) => label),
    ["first"],
  );
});

test("a deletion leaves little of a long history, and outlasts a snapshot", () => {
  const { store, editor, send, apply } = edited();
  const paragraphs = Array.from({ length: 20 }, () => new Y.XmlText());
  editor.getXmlFragment("default").push(paragraphs);
  const random = new Random(1);
  for (let i = 0; i < 5000; i++) {
    const paragraph = paragraphs[random.below(paragraphs.length)]!;
    paragraph.insert(random.below(paragraph.length + 1), "word ");
  }
  send();
  apply({ type: "delete", name: "a" });
  assert.ok(store.storedBytes < 100, `${store.storedBytes} bytes`);
  const [snapshot, sink] = [snapshotWithValues(store), receiveWithValues(store)];
  for (let piece = snapshot.next(); piece !== undefined; piece = snapshot.next()) sink.write(piece);
  sink.finish();
  const other = new DocumentStore();
  other.install(sink.machine);
  assert.ok(other.isDeleted("a"));
});

test("the parts of an abandoned command are dropped, and its last part has no effect", () => {
  const { store, apply, pass } = edited();
  const part = { type: "part", id: 7, bytes: Uint8Array.of(1) } as const;
  apply({ ...part, index: 0, isLast: false });
  assert.notEqual(store.digest(), 0);
  pass(2 * MINUTE_MS);
  const result = apply({ ...part, index: 1, isLast: true });
  assert.equal(result.type === "refused" && result.reason, "incomplete");
  assert.equal(store.digest(), 0);
});

test("an idle document keeps only its stored form, and is edited on from there", () => {
  const { store, text, send } = edited();
  text.insert(0, "before");
  send();
  const document = store.documents.get("a")!;
  document.close();
  assert.ok(!document.isOpen);
  text.insert(6, " and after");
  send();
  assert.equal(textIn(store), "before and after");
});

test("an invalid update changes nothing, and later ones are applied", () => {
  const { store, text, send, apply } = edited();
  text.insert(0, "text");
  send();
  const update = Uint8Array.of(1, 1, 1, 0, 99);
  const result = apply({ type: "edit", name: "a", schema: 0, isFirst: false, update });
  assert.equal(result.type === "refused" && result.reason, "malformed");
  text.insert(4, ".");
  send();
  assert.equal(textIn(store), "text.");
});

test("a version is kept before the first edit of a connection, and the older ones are thinned out", () => {
  const { store, text, send, pass } = edited();
  for (let i = 0; i < 200; i++) {
    text.insert(0, "x");
    send(true);
    pass(2 * MINUTE_MS);
  }
  const times = store.documents.get("a")!.versions.map(({ timeMs }) => timeMs);
  assert.equal(times.length, 20);
  assert.equal(store.values.count, 21);
  const gaps = times.slice(1).map((time, i) => time - times[i]!);
  assert.ok(gaps[0]! > 8 * gaps.at(-1)!, `the gaps are ${gaps.join(", ")}`);
});

test("versions share their bytes, and each has its text after others were removed and after a snapshot", () => {
  const { store, text, send, pass, apply } = edited();
  text.insert(0, "x".repeat(100_000));
  const texts = new Map<number, string>();
  for (let i = 0; i < 60; i++) {
    text.delete(5 * i, 7);
    text.insert(5 * i, `<${i}>`);
    send(true);
    const document = store.documents.get("a")!;
    texts.set(document.changedMs, text.toJSON());
    if (i % 2 === 0) apply({ type: "keep", name: "a", label: "even" });
    if (i % 7 === 0) store.close(document);
    pass(2 * MINUTE_MS);
    assert.ok(store.storedBytes < 110_000 && store.storedBytes === document.bytes);
  }
  const check = (): void => {
    const { versions } = store.documents.get("a")!;
    assert.equal(versions.length, 50);
    for (const version of versions) {
      const kept = store.readVersion("a", version).root("text", SharedText).toString();
      assert.ok(kept === texts.get(version.timeMs));
    }
  };
  check();
  const [source, sink] = [snapshotWithValues(store), receiveWithValues(store)];
  for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece);
  source.close();
  sink.finish();
  store.install(sink.machine);
  check();
  store.close(store.documents.get("a")!);
  check();
  assert.equal(store.values.count, 51);
  assert.ok(store.values.sizes().memoryBytes < 110_000);
});

test("a store that keeps deleted content frees it when the document is deleted", () => {
  const { store, text, send, apply } = edited(new DocumentStore(undefined, { keepsDeleted: true }));
  text.insert(0, "secret");
  send();
  text.delete(0, 6);
  send();
  store.close(store.documents.get("a")!);
  const hasText = (): boolean => Buffer.from(store.read("a").encode()).includes("secret");
  assert.ok(hasText());
  apply({ type: "delete", name: "a" });
  assert.ok(!hasText());
});

test("a version is restored for editors with unsent edits, rich text and maps included", () => {
  const { store, editor, text, send, apply } = edited();
  const paragraph = new Y.XmlElement("paragraph");
  text.insert(0, "a bold text");
  text.format(2, 4, { bold: true });
  editor.getXmlFragment("prose").insert(0, [paragraph]);
  paragraph.insert(0, [new Y.XmlText("hello")]);
  editor.getMap("settings").set("title", "one");
  send();
  const shown = () => [text.toDelta() as unknown, editor.getXmlFragment("prose").toJSON()];
  const before = shown();
  apply({ type: "keep", name: "a", label: "" });
  text.delete(0, 7);
  editor.getXmlFragment("prose").delete(0, 1);
  editor.getMap("settings").set("title", "two");
  editor.getMap("settings").set("more", 1);
  send();
  const document = store.documents.get("a")!;
  Y.applyUpdate(editor, restoring(document.open(), store.readVersion("a", document.versions.at(-1)!), 1));
  assert.deepEqual(shown(), before);
  assert.deepEqual(editor.getMap("settings").toJSON(), { title: "one" });
});

test("a restored text does not get the formatting of the text that it replaces", () => {
  const { store, editor, text, send, apply } = edited();
  text.insert(0, "plain");
  send();
  apply({ type: "keep", name: "a", label: "first" });
  text.format(0, 3, { bold: true });
  // Together, these changes leave a mark that begins bold text, and none that ends it.
  const other = new Y.Doc();
  Y.applyUpdate(other, Y.encodeStateAsUpdate(editor));
  other.getText("text").format(0, 1, { bold: null });
  text.format(0, 3, { bold: null });
  Y.applyUpdate(editor, Y.encodeStateAsUpdate(other));
  send();
  const [version] = store.documents.get("a")!.versions;
  Y.applyUpdate(editor, restoring(store.read("a"), store.readVersion("a", version!), 1));
  assert.deepEqual(text.toDelta(), [{ insert: "plain" }]);
});

test("a deleted document takes no edits until it is replaced, and its old content does not return then", () => {
  const { store, editor, text, send, apply } = edited();
  text.insert(0, "secret");
  editor.getMap("settings").set("title", "one");
  send();
  apply({ type: "keep", name: "a", label: "first" });
  assert.equal(apply({ type: "delete", name: "a" }).type, "done");
  assert.equal(store.size, 0);
  assert.deepEqual(store.documents.get("a")!.versions, []);
  const update = Y.encodeStateAsUpdate(editor);
  const reasonOf = (result: DocumentResult) => result.type === "refused" && result.reason;
  assert.equal(reasonOf(apply({ type: "keep", name: "a", label: "" })), "notFound");
  text.insert(0, "typed ");
  assert.equal(reasonOf(send()), "deleted");
  text.delete(0, 6);
  apply({ type: "replace", name: "a", restores: 1, update: Y.encodeStateAsUpdate(new Y.Doc()) });
  assert.equal(apply({ type: "edit", name: "a", schema: 0, isFirst: true, update }).type, "done");
  assert.equal(textIn(store), "");
  const document = store.documents.get("a")!;
  Y.applyUpdate(editor, document.open().encode(Y.encodeStateVector(editor)));
  assert.deepEqual([text.toJSON(), editor.getMap("settings").toJSON()], ["", {}]);
  text.insert(0, "new");
  send();
  assert.equal(textIn(store), "new");
  assert.equal(store.size, 1);
});

test("edits that wait for a missing one are deleted with the document", () => {
  const { store, editor, text, apply } = edited();
  const updates: Uint8Array[] = [];
  editor.on("update", (update: Uint8Array) => updates.push(update));
  for (const word of ["one ", "two ", "three "]) text.insert(0, word);
  const send = (update: Uint8Array) => {
    return apply({ type: "edit", name: "a", schema: 0, isFirst: false, update });
  };
  send(updates[0]!);
  send(updates[2]!);
  const hasText = (): boolean => Buffer.from(store.read("a").encode()).includes("three");
  assert.ok(hasText());
  apply({ type: "delete", name: "a" });
  assert.ok(!hasText());
  // Updates from an old copy must not bring the content back.
  for (const update of [updates[2]!, updates[1]!]) send(update);
  assert.equal(textIn(store), "");
  assert.ok(!hasText());
});

test("a client is asked for missing edits only if its own edit waits for them", () => {
  const { editor, text, apply } = edited();
  const send = (update: Uint8Array) => {
    return apply({ type: "edit", name: "a", schema: 0, isFirst: false, update });
  };
  const other = new Y.Doc();
  text.insert(0, "never sent");
  const known = Y.encodeStateVector(editor);
  text.insert(0, "waits ");
  const waiting = { type: "done", isWaiting: true };
  assert.deepEqual(send(Y.encodeStateAsUpdate(editor, known)), waiting);
  other.getText("text").insert(0, "x");
  assert.deepEqual(send(Y.encodeStateAsUpdate(other)), { type: "done", isWaiting: false });
});

test("a log with edits of many documents opens only a part of them at a time", () => {
  const store = new DocumentStore(100_000);
  const editors = Array.from({ length: 20 }, (_, i) => ({ name: `${i}`, doc: new Y.Doc() }));
  for (const word of ["x".repeat(2000), "and "]) {
    for (const { name, doc } of editors) {
      const known = Y.encodeStateVector(doc);
      doc.getText("text").insert(0, word);
      const update = Y.encodeStateAsUpdate(doc, known);
      const command = { type: "edit", name, schema: 0, isFirst: false, update } as const;
      store.apply(encode(commandCodec, command), { timeMs: 1 });
      const open = [...store.documents.values()].filter(({ isOpen }) => isOpen);
      assert.ok(open.reduce((sum, { size }) => sum + size, 0) <= 10_000);
    }
  }
  for (const { name, doc } of editors) {
    assert.deepEqual(store.read(name).encode(), Y.encodeStateAsUpdate(doc));
  }
});

test("an open document's memory is estimated from its structure, and an edit that would exceed the limit is refused", () => {
  const maps = (count: number): Uint8Array => {
    const doc = new Y.Doc();
    const entries = Array.from({ length: 10 }, (_, key): [string, number] => [`${key}`, key]);
    doc.getArray("rows").push(Array.from({ length: count }, () => new Y.Map(entries)));
    return Y.encodeStateAsUpdate(doc);
  };
  // A hundred such maps take 14 kB when stored, and 450 kB when open.
  const store = new DocumentStore(1_000_000);
  const update = maps(100);
  for (const name of ["a", "b", "c"]) {
    assert.equal(store.sizeFault(name, update, 0), "");
    const command = { type: "edit", name, schema: 0, isFirst: false, update } as const;
    store.apply(encode(commandCodec, command), { timeMs: 1 });
  }
  assert.deepEqual(
    [...store.documents.values()].map(({ isOpen }) => isOpen),
    [false, false, true],
  );
  assert.match(store.sizeFault("c", maps(100), 0), /split it/);
  assert.equal(store.sizeFault("c", update, 0), "", "a copy adds nothing");
  assert.match(store.sizeFault("d", maps(300), 0), /split it/);
});

test("content that takes next to nothing on disk still counts as what it takes in memory", () => {
  const objects = (): Uint8Array => {
    const doc = new Y.Doc();
    doc.getArray("rows").push(Array.from({ length: 5000 }, () => ({})));
    return Y.encodeStateAsUpdate(doc);
  };
  const store = new DocumentStore(1_000_000);
  store.apply(encode(commandCodec, { type: "edit", name: "a", schema: 0, isFirst: false, update: objects() }), {
    timeMs: 1,
  });
  assert.match(store.sizeFault("a", objects(), 0), /split it/);
  store.close(store.documents.get("a")!);
  assert.match(store.sizeFault("a", objects(), 0), /split it/);
  assert.equal(store.sizeFault("b", objects(), 0), "");
});

test("a replica that starts from a snapshot refuses the same restores", () => {
  const { store, text, send, apply } = edited();
  text.insert(0, "old");
  send();
  apply({ type: "keep", name: "a", label: "first" });
  const version = store.documents.get("a")!.versions[0]!;
  const [versionMs, past] = [version.timeMs, store.readVersion("a", version)];
  const computed = (restores: number): DocumentCommand => {
    const update = restoring(store.read("a"), past, 1 + restores);
    return { type: "restore", name: "a", versionMs, restores, update };
  };
  const outdated = computed(0);
  apply(computed(0));
  const snapshot = snapshotWithValues(store);
  const later = [outdated, computed(1)];
  const results = later.map(apply);
  assert.deepEqual(
    results.map(({ type }) => type),
    ["refused", "done"],
  );
  const sink = receiveWithValues(store);
  for (let piece = snapshot.next(); piece !== undefined; piece = snapshot.next()) sink.write(piece);
  snapshot.close();
  sink.finish();
  const other = new DocumentStore();
  other.install(sink.machine);
  const at = { timeMs: MINUTE_MS };
  assert.deepEqual(
    later.map((command) => other.apply(encode(commandCodec, command), at)),
    results,
  );
  assert.equal(other.digest(), store.digest());
  assert.equal(textIn(other), "old");
});

test("closed documents and versions are values, which a checkpoint neither writes nor reads", (t) => {
  const { store, text, send, apply } = edited();
  text.insert(0, "x".repeat(10_000));
  send();
  apply({ type: "keep", name: "a", label: "first" });
  const document = store.documents.get("a")!;
  store.close(document);
  text.insert(0, "y");
  send();
  store.close(document);
  assert.deepEqual([store.values.count, store.storedBytes], [2, document.bytes]);
  assert.ok(store.storedBytes > 10_000 && store.memoryBytes + store.openBytes < 1000);
  const read = t.mock.method(store.values, "read");
  const [source, sink] = [store.snapshot(), store.receive()];
  const piece = source.next()!;
  source.close();
  sink.write(piece);
  sink.finish?.();
  assert.ok(piece.length < 200 && read.mock.callCount() === 0);
  apply({ type: "delete", name: "a" });
  assert.deepEqual([store.values.count, store.storedBytes], [1, document.bytes]);
  assert.ok(store.storedBytes < 100);
});

test("a snapshot has a document that is closed while it is open", () => {
  const { store, text, send } = edited();
  text.insert(0, "text");
  send();
  const [source, sink] = [snapshotWithValues(store), receiveWithValues(store)];
  store.close(store.documents.get("a")!);
  for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece);
  source.close();
  sink.finish();
  const totals = () => [store.size, store.storedBytes, store.memoryBytes, store.values.count];
  const before = totals();
  store.install(sink.machine);
  assert.deepEqual([textIn(store), totals()], ["text", before]);
});

test("an edit of a document that the disk has lost has no result", (t) => {
  const { store, editor, text, send, apply } = edited();
  text.insert(0, "text");
  send();
  store.close(store.documents.get("a")!);
  t.mock.method(store.values, "read", () => {
    throw new ValueLost("damaged");
  });
  const update = Y.encodeStateAsUpdate(editor);
  const edit = { type: "edit", name: "a", schema: 0, isFirst: false, update } as const;
  assert.throws(() => apply(edit), ValueLost);
});

/** Two stores that apply the same commands. The first has a disk, on which {@link lose} damages all values. */
function twoMembers() {
  const [own, other, disk] = [new DocumentStore(), new DocumentStore(), new SimulatedValueDisk(new Random(1))];
  for (const [store, each] of [
    [own, disk],
    [other, new SimulatedValueDisk(new Random(2))],
  ] as const) {
    const mounted = each.mount();
    store.values.attach(mounted);
    mounted.removeOthers();
  }
  const editor = new Y.Doc();
  let timeMs = 0;
  return {
    own,
    other,
    edit: (change: (text: Y.Text) => void): Uint8Array => {
      const known = Y.encodeStateVector(editor);
      change(editor.getText("text"));
      const update = Y.encodeStateAsUpdate(editor, known);
      return encode(commandCodec, { type: "edit", name: "a", schema: 0, isFirst: true, update });
    },
    apply: (command: Uint8Array, stores = [own, other]): void => {
      timeMs += 2 * MINUTE_MS;
      for (const store of stores) store.apply(command, { timeMs });
    },
    lose: (): void => {
      while (!own.values.sync());
      while (disk.damage());
    },
    /** Repairs the first store's damaged values, as the replica would. */
    repair: (): void => {
      const { values } = own;
      for (const ref of values.live.after(0, Infinity)) values.verify(ref);
      for (let round = 0; round < 2; round++) {
        for (const [ref, { id }] of own.nameValues(new Set(values.lost.all.keys()))) {
          const bytes = other.copyValue(id);
          if (bytes !== undefined) own.restoreValue(ref, id, bytes);
        }
      }
      assert.equal(values.lost.all.size, 0);
    },
  };
}

test("a damaged document is repaired by a member that has already applied the next edit", () => {
  const { own, other, edit, apply, lose, repair } = twoMembers();
  apply(edit((text) => text.insert(0, "first")));
  for (const store of [own, other]) store.close(store.documents.get("a")!);
  lose();
  const next = edit((text) => text.insert(5, " second"));
  assert.throws(() => own.checkCommand(next), ValueLost);
  other.apply(next, { timeMs: 0 });
  repair();
  own.checkCommand(next);
  own.apply(next, { timeMs: 0 });
  assert.deepEqual([textIn(own), own.digest()], ["first second", other.digest()]);
});

test("damaged versions hold up no edit, and are repaired afterwards", () => {
  const { own, other, edit, apply, lose, repair } = twoMembers();
  const rewrite = (round: number): void =>
    apply(
      edit((text) => {
        text.delete(0, text.length);
        text.insert(0, `round ${round}`);
      }),
    );
  for (let round = 0; round < 4; round++) rewrite(round);
  lose();
  for (let round = 4; round < 7; round++) rewrite(round);
  repair();
  const textsOf = (store: DocumentStore): readonly string[] =>
    store.documents
      .get("a")!
      .versions.map((version) => store.readVersion("a", version).root("text", SharedText).toString());
  assert.deepEqual(textsOf(own), textsOf(other));
  assert.ok(textsOf(own).includes("round 2"));
});

test("a document of which no good copy exists is deleted without reading it, with the same result on all members", () => {
  const { own, other, edit, apply, lose } = twoMembers();
  apply(edit((text) => text.insert(0, "first")));
  apply(encode(commandCodec, { type: "keep", name: "a", label: "" }));
  own.close(own.documents.get("a")!);
  lose();
  const command = encode(commandCodec, { type: "deleteDamaged", name: "a" });
  own.checkCommand(command);
  apply(command);
  assert.deepEqual([own.size, textIn(own), own.digest()], [0, "", other.digest()]);
});

test("a large document's first version can be read, also from a snapshot and after the document is written again", () => {
  const { store, editor, text, send, pass } = edited();
  editor.transact(() => {
    for (let left = 12_000; left > 0; left--) text.insert(0, "twenty-five letters here ");
  });
  const first = text.toJSON();
  send();
  pass(MINUTE_MS);
  text.delete(0, 30);
  send(true);
  const document = store.documents.get("a")!;
  const versionText = (): string => store.readVersion("a", document.versions[0]!).root("text", SharedText).toString();
  assert.ok(versionText() === first);
  const copy = new DocumentStore();
  const [snapshot, sink] = [snapshotWithValues(store), receiveWithValues(store)];
  for (let piece = snapshot.next(); piece !== undefined; piece = snapshot.next()) sink.write(piece);
  snapshot.close();
  sink.finish();
  copy.install(sink.machine);
  const copied = copy.readVersion("a", copy.documents.get("a")!.versions[0]!).root("text", SharedText).toString();
  assert.ok(copied === first && textIn(copy) === first.slice(30));
  store.close(document);
  assert.ok(versionText() === first && textIn(store) === first.slice(30));
});
