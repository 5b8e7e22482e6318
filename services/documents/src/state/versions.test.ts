import assert from "node:assert/strict";
import { test } from "node:test";

import { textOf } from "@quorate/crdt/document";
import { Random } from "@quorate/kernel";
import * as Y from "yjs";

import { edited } from "./document-store.fixture.ts";
import { DocumentStore } from "./document-store.ts";
import { restoring } from "./restoring.ts";

test("versions that fill a document are named as the cause, and removing any of them makes room and keeps the others", () => {
  for (const removed of [[0], [1], [2], [0, 1, 2]]) {
    const { store, editor, send, apply, pass } = edited(new DocumentStore(undefined, { documentBytes: 45_000 }));
    const random = new Random(1);
    const pictures = Array.from({ length: 5 }, () => Uint8Array.from({ length: 10_000 }, () => random.below(256)));
    const paste = (at: number): Uint8Array => {
      editor.getMap("pictures").set("title", pictures[at]);
      return Y.encodeStateAsUpdate(editor, store.read("a").stateVector());
    };
    for (let at = 0; at < 4; at++) {
      paste(at);
      send();
      // The last picture is an edit after the newest version.
      if (at < 3) apply({ type: "keep", name: "a", label: `${at}` });
      pass(1);
    }
    const document = store.documents.get("a")!;
    const [update, { versions }] = [paste(4), document];
    assert.match(store.sizeFault("a", update, 0), /removeVersion/);
    for (const at of removed) apply({ type: "removeVersion", name: "a", versionMs: versions[at]!.timeMs });
    assert.equal(store.sizeFault("a", update, 0), "", `without ${removed.join()}`);
    store.close(document);
    assert.equal(store.values.count, 1 + 3 - removed.length);
    for (const version of document.versions) {
      const doc = new Y.Doc();
      Y.applyUpdate(doc, store.readVersion("a", version).encode());
      assert.deepEqual(doc.getMap("pictures").get("title"), pictures[Number(version.label)]);
    }
  }
});

/** Edits and keeps versions of a document, while the log's clock stands still. */
function withVersions() {
  const { store, text, send, apply } = edited();
  const versions = () => store.documents.get("a")!.versions;
  return {
    store,
    apply,
    versions,
    type: (words: string) => {
      text.insert(text.length, words);
      send();
    },
    keep: (label: string) => apply({ type: "keep", name: "a", label }),
    remove: (versionMs: number) => apply({ type: "removeVersion", name: "a", versionMs }),
    listed: () => versions().map((version) => `${version.label}: ${textOf(store.readVersion("a", version))}`),
  };
}

test("removing a version leaves the others, also those of the same content or the same millisecond", () => {
  const all = ["Draft: a", "Signed: ab", "Sent: ab", ": ab"];
  for (const [at, removed] of all.entries()) {
    const { store, apply, type, keep, remove, versions, listed } = withVersions();
    type("a");
    keep("Draft");
    type("b");
    keep("Signed");
    keep("Sent");
    const draft = versions()[0]!;
    const update = restoring(store.read("a"), store.readVersion("a", draft), 1);
    apply({ type: "restore", name: "a", versionMs: draft.timeMs, restores: 0, update });
    remove(versions()[at]!.timeMs);
    assert.deepEqual(
      listed(),
      all.filter((each) => each !== removed),
    );
  }
});

test("a repeated removal does not remove a version that was kept meanwhile", () => {
  for (const words of ["", "b"]) {
    const { type, keep, remove, versions, listed } = withVersions();
    type("a");
    keep("Draft");
    const { timeMs } = versions()[0]!;
    remove(timeMs);
    if (words !== "") type(words);
    keep("Final");
    remove(timeMs);
    assert.deepEqual(listed(), [`Final: a${words}`]);
  }
});

test("one labelled version too many is refused, and does not push out the oldest", () => {
  const { type, keep, remove, versions, listed } = withVersions();
  type("a");
  for (let at = 0; at < 100; at++) keep(`${at}`);
  assert.match(JSON.stringify(keep("more")), /refused.*removeVersion/);
  assert.deepEqual([versions().length, listed()[0]], [100, "0: a"]);
  remove(versions()[1]!.timeMs);
  assert.equal(keep("more").type, "done");
});

test("content that was replaced takes no room, and a full document is not measured for every refused edit", () => {
  const { store, editor, send } = edited(new DocumentStore(undefined, { documentBytes: 45_000 }));
  const [random, pictures] = [new Random(1), editor.getMap("pictures")];
  const picture = () => Uint8Array.from({ length: 10_000 }, () => random.below(256));
  for (const key of `${"a".repeat(30)}bcd`) {
    pictures.set(key, picture());
    assert.equal(store.sizeFault("a", Y.encodeStateAsUpdate(editor, store.read("a").stateVector()), 0), "");
    send();
  }
  const other = new Y.Doc();
  other.getMap("pictures").set("e", picture());
  const lackAt = (nowMs: number) => store.sizeFault("a", Y.encodeStateAsUpdate(other), nowMs);
  assert.match(lackAt(20_000), /split it/);
  const { appendedBytes } = store.values;
  for (let nowMs = 20_000; nowMs < 30_000; nowMs += 1000) {
    pictures.set("caption", nowMs);
    send();
    assert.match(lackAt(nowMs), /split it/);
  }
  assert.equal(store.values.appendedBytes, appendedBytes);
  pictures.delete("a");
  send();
  assert.equal(lackAt(30_000), "");
});

test("automatic versions do not count towards the limit of labelled ones", () => {
  const { type, keep, versions } = withVersions();
  type("a");
  for (let at = 0; at < 5; at++) keep("");
  for (let at = 0; at < 100; at++) assert.equal(keep(`${at}`).type, "done");
  assert.equal(versions().length, 105);
});
