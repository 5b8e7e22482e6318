import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";
import * as Y from "yjs";

import { edited } from "./document-store.fixture.ts";
import { DocumentStore } from "./document-store.ts";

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
    assert.match(store.lackOfRoom("a", update), /removeVersion/);
    for (const at of removed) apply({ type: "removeVersion", name: "a", versionMs: versions[at]!.timeMs });
    assert.equal(store.lackOfRoom("a", update), "", `without ${removed.join()}`);
    store.close(document);
    assert.equal(store.values.count, 1 + 3 - removed.length);
    for (const version of document.versions) {
      const doc = new Y.Doc();
      Y.applyUpdate(doc, store.readVersion("a", version).encode());
      assert.deepEqual(doc.getMap("pictures").get("title"), pictures[Number(version.label)]);
    }
  }
});
