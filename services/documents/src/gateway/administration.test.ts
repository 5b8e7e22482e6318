import assert from "node:assert/strict";
import { test } from "node:test";

import { load, SharedText } from "@quorate/crdt/document";
import type { GroupCalls } from "@quorate/service";
import { encode } from "@quorate/kernel";
import * as Y from "yjs";

import { Administration } from "./administration.ts";
import { commandCodec, type DocumentResult } from "../state/commands.ts";
import { DocumentStore } from "../state/document-store.ts";

/** The document `a` with the text "bad old", and a version with "old". Letters in `meanwhile` follow the next command. */
async function withVersion(stepMs: number = 1) {
  const store = new DocumentStore();
  let timeMs = 1;
  const apply = (command: Uint8Array): DocumentResult => {
    return store.apply(command, { timeMs: (timeMs += stepMs) });
  };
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
  const atNode = () => new Administration(store, calls as unknown as GroupCalls<DocumentResult>);
  const administration = atNode();
  text.insert(0, "old");
  await administration.keep("a", "first");
  text.insert(0, "bad ");
  const [version] = store.documents.get("a")!.versions;
  return {
    administration,
    /** Another node with the same log. */
    other: atNode(),
    store,
    text,
    meanwhile,
    restore: (node = administration) => node.restore("a", version!.timeMs),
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

test("restores at two nodes at the same time do not double the text", async () => {
  const { other, restore, stored } = await withVersion();
  const answers = await Promise.all([restore(), restore(other)]);
  assert.equal(stored(), "old");
  for (const { type } of answers) assert.equal(type, "done");
});

test("of two versions that are restored at the same time, the later restore stays", async () => {
  const { other, restore, store, stored, text } = await withVersion();
  await other.keep("a", "second");
  const { timeMs } = store.documents.get("a")!.versions.at(-1)!;
  text.insert(0, "very ");
  await Promise.all([restore(), other.restore("a", timeMs)]);
  assert.equal(stored(), "bad old");
});

test("a restore does not bring back text that another node has deleted, also if the name is used again", async () => {
  const { other, restore, store, stored } = await withVersion();
  const editor = new Y.Doc();
  editor.getText("text").insert(0, "new");
  const edit = { name: "a", schema: 0, isFirst: true, update: Y.encodeStateAsUpdate(editor) };
  const deleted = other.delete("a");
  // The deletion is submitted, and not yet applied.
  await Promise.resolve();
  const restored = restore();
  await deleted;
  store.apply(encode(commandCodec, { type: "edit", ...edit }), { timeMs: 1000 });
  const { type } = await restored;
  assert.equal(stored(), "new");
  assert.equal(type, "refused");
});

test("an edit that is stored just before a restore stays, and is in the version that the restore keeps", async () => {
  const { restore, store, stored, text } = await withVersion();
  setImmediate(() => text.insert(0, "new "));
  assert.equal((await restore()).type, "done");
  assert.match(stored(), /^(new old|oldnew )$/);
  const kept = load(store.documents.get("a")!.versions.at(-1)!.packed, { client: 0 });
  assert.equal(kept.root("text", SharedText).toString(), "new bad old");
});

test("a restore that other restores precede three times is refused, and changes nothing", async () => {
  const { restore, store, stored } = await withVersion();
  const answers = await Promise.all([restore(), restore(), restore(), restore()]);
  assert.deepEqual(
    answers.map(({ type }) => type),
    ["done", "done", "done", "refused"],
  );
  assert.equal(stored(), "old");
  assert.equal(store.documents.get("a")!.restores, 3);
});

test("each version can be restored, also if the time of the log has stood still", async () => {
  const { administration, restore, store, stored } = await withVersion(0);
  await restore();
  const beforeRestore = store.documents.get("a")!.versions.at(-1)!;
  assert.equal((await administration.restore("a", beforeRestore.timeMs)).type, "done");
  assert.equal(stored(), "bad old");
});
