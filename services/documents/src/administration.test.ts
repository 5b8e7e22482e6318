import assert from "node:assert/strict";
import { test } from "node:test";

import { SharedText } from "@quorate/crdt/document";
import type { GroupCalls } from "@quorate/gateway";
import { encode } from "@quorate/kernel";
import * as Y from "yjs";

import { Administration } from "./administration.ts";
import { commandCodec, type DocumentResult } from "./store/commands.ts";
import { DocumentStore } from "./store/document-store.ts";

/** The document `a` with the text "bad old", and a version with "old". Letters in `meanwhile` follow the next command. */
async function withVersion() {
  const store = new DocumentStore();
  let timeMs = 0;
  const apply = (command: Uint8Array): DocumentResult => store.apply(command, { timeMs: ++timeMs });
  const editor = new Y.Doc();
  editor.on("update", (update: Uint8Array) => {
    apply(encode(commandCodec, { type: "edit", name: "a", schema: 0, isFirst: false, update }));
  });
  const text = editor.getText("text");
  const meanwhile: string[] = [];
  const calls = {
    read: (_mode: string, onOutcome: (outcome: object) => void) => onOutcome({ type: "done" }),
    execute: (command: Uint8Array, onOutcome: (outcome: object) => void) => {
      setImmediate(() => {
        onOutcome({ type: "done", result: apply(command) });
        // Entries that are committed together are applied in one turn.
        for (const letters of meanwhile.splice(0)) text.insert(0, letters);
      });
    },
  };
  // The parts of the calls that an operator's commands use.
  const administration = new Administration(store, calls as unknown as GroupCalls<DocumentResult>);
  text.insert(0, "old");
  await administration.keep("a", "first");
  text.insert(0, "bad ");
  const [version] = store.documents.get("a")!.versions;
  return {
    administration,
    meanwhile,
    restore: () => administration.restore("a", version!.timeMs),
    stored: () => store.read("a").root("text", SharedText).toString(),
  };
}

test("an edit that is stored while a version is restored stays", async () => {
  const { meanwhile, restore, stored } = await withVersion();
  meanwhile.push("new ");
  assert.equal((await restore()).type, "done");
  assert.match(stored(), /^(new old|oldnew )$/);
});

test("two restores at the same time do not double the text", async () => {
  const { restore, stored } = await withVersion();
  await Promise.all([restore(), restore()]);
  assert.equal(stored(), "old");
});

test("a restore does not bring back a document that is deleted while it runs", async () => {
  const { administration, restore, stored } = await withVersion();
  const restored = restore();
  await new Promise(setImmediate);
  await Promise.all([restored, administration.delete("a")]);
  assert.equal(stored(), "");
});
