import assert from "node:assert/strict";
import { test } from "node:test";

import { SharedText } from "@quorate/crdt/document";
import type { GroupCalls } from "@quorate/gateway";
import { encode } from "@quorate/kernel";
import * as Y from "yjs";

import { Administration } from "./administration.ts";
import { commandCodec, type DocumentResult } from "./store/commands.ts";
import { DocumentStore } from "./store/document-store.ts";

test("an edit that is stored while a version is restored stays", async () => {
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
      onOutcome({ type: "done", result: apply(command) });
      // Entries that are committed together are applied in one turn.
      for (const letters of meanwhile.splice(0)) text.insert(0, letters);
    },
  };
  // The parts of the calls that an operator's commands use.
  const administration = new Administration(store, calls as unknown as GroupCalls<DocumentResult>);
  text.insert(0, "old");
  await administration.keep("a", "first");
  text.insert(0, "bad ");
  meanwhile.push("new ");
  const [version] = store.documents.get("a")!.versions;
  assert.equal((await administration.restore("a", version!.timeMs)).type, "done");
  assert.match(store.read("a").root("text", SharedText).toString(), /^(new old|oldnew )$/);
});
