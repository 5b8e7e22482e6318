import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { SharedText } from "@quorate/crdt/document";
import { encode } from "@quorate/kernel";
import { systemClock } from "@quorate/service";
import * as Y from "yjs";

import { Administration } from "./administration.ts";
import { startDocuments } from "../service.fixture.ts";
import { commandCodec, type DocumentCommand } from "../state/commands.ts";
import type { OnLoaded } from "../storage/loading.ts";
import { ClusterLog } from "../log/cluster-log.ts";

/**
 * Creates the document `a` with the text "bad text", and a version with the text "old". The functions in `before` and
 * `after` are called around the submission of the operator's next command.
 */
async function withVersion(t: TestContext) {
  const { documents: store, group } = await startDocuments(t);
  const submitted: Promise<unknown>[] = [];
  const submit = (command: DocumentCommand) => submitted.push(group.execute(encode(commandCodec, command)));
  const editor = new Y.Doc();
  editor.on("update", (update: Uint8Array) => {
    submit({ type: "edit", name: "a", schema: 0, isFirst: false, update });
  });
  const text = editor.getText("text");
  const before: (() => void)[] = [];
  const after: (() => void)[] = [];
  class Log extends ClusterLog {
    override execute(...call: Parameters<ClusterLog["execute"]>): void {
      for (const step of before.splice(0)) step();
      super.execute(...call);
      for (const step of after.splice(0)) step();
    }
  }
  let ids = 0;
  const randomId = (): number => ++ids;
  const log = new Log({
    group,
    documents: store,
    quotaBytes: Infinity,
    clock: systemClock,
    randomId,
    onError: assert.ifError,
  });
  t.after(() => log.close());
  const prepareLatest = (_name: string, _context: unknown, reply: OnLoaded) => reply(undefined);
  const loading = { prepareLatest };
  const options = {
    documents: store,
    log,
    loading,
    feed: { hasHook: false, whenDelivered() {} },
    clock: systemClock,
    randomId,
  };
  const administration = new Administration(options);
  // Submit these commands in one batch, so that they all get the same timestamp.
  text.insert(0, "old");
  submit({ type: "keep", name: "a", label: "first" });
  text.delete(0, 3);
  text.insert(0, "bad text");
  await Promise.all(submitted);
  const [version] = store.documents.get("a")!.versions;
  return {
    administration,
    /** The administration of a second node that shares the same log. */
    other: new Administration(options),
    store,
    text,
    submit,
    before,
    after,
    restore: async (node = administration) => {
      const answer = await node.restore("a", version!.timeMs);
      await Promise.all(submitted);
      return answer;
    },
    stored: () => store.read("a").root("text", SharedText).toString(),
  };
}

test("an edit that is stored while a version is restored stays", async (t) => {
  const { after, restore, stored, text } = await withVersion(t);
  after.push(() => text.insert(0, "new "));
  assert.equal((await restore()).type, "done");
  assert.match(stored(), /^(new old|oldnew )$/);
});

test("two restores at the same time do not double the text", async (t) => {
  const { restore, stored } = await withVersion(t);
  await Promise.all([restore(), restore()]);
  assert.equal(stored(), "old");
});

test("a restore does not bring back a document that is deleted while it runs", async (t) => {
  const { administration, restore, stored } = await withVersion(t);
  const restored = restore();
  await new Promise(setImmediate);
  await Promise.all([restored, administration.delete("a")]);
  assert.equal(stored(), "");
});

test("restores at two nodes at the same time do not double the text", async (t) => {
  const { other, restore, stored } = await withVersion(t);
  const answers = await Promise.all([restore(), restore(other)]);
  assert.equal(stored(), "old");
  for (const { type } of answers) assert.equal(type, "done");
});

test("of two versions that are restored at the same time, the later restore stays", async (t) => {
  const { other, restore, store, stored, text } = await withVersion(t);
  await other.keep("a", "second");
  const { timeMs } = store.documents.get("a")!.versions.at(-1)!;
  text.insert(0, "very ");
  await other.keep("a", "third");
  await Promise.all([restore(), other.restore("a", timeMs)]);
  assert.equal(stored(), "bad text");
});

test("a restore does not bring back text that another node has deleted, also if the name is used again", async (t) => {
  const { before, submit, restore, stored } = await withVersion(t);
  const editor = new Y.Doc();
  editor.getText("text").insert(0, "new");
  before.push(() => {
    submit({ type: "delete", name: "a" });
    submit({ type: "replace", name: "a", restores: 1, update: Y.encodeStateAsUpdate(editor) });
  });
  const { type } = await restore();
  assert.equal(stored(), "new");
  assert.equal(type, "refused");
});

test("an edit that is stored just before a restore stays, and is in the version that the restore keeps", async (t) => {
  const { before, restore, store, stored, text } = await withVersion(t);
  before.push(() => text.insert(0, "new "));
  assert.equal((await restore()).type, "done");
  assert.match(stored(), /^(new old|oldnew )$/);
  const kept = store.readVersion("a", store.documents.get("a")!.versions.at(-1)!);
  assert.equal(kept.root("text", SharedText).toString(), "new bad text");
});

test("a restore that conflicts with other restores three times is refused, and changes nothing", async (t) => {
  const { restore, store, stored } = await withVersion(t);
  const answers = await Promise.all([restore(), restore(), restore(), restore()]);
  assert.deepEqual(
    answers.map(({ type }) => type),
    ["done", "done", "done", "refused"],
  );
  assert.equal(stored(), "old");
  assert.equal(store.documents.get("a")!.restores, 3);
});

test("each version can be restored, also if the time of the log has stood still", async (t) => {
  const { administration, restore, store, stored } = await withVersion(t);
  await restore();
  const beforeRestore = store.documents.get("a")!.versions.at(-1)!;
  assert.equal((await administration.restore("a", beforeRestore.timeMs)).type, "done");
  assert.equal(stored(), "bad text");
});

test("removing a version of an unloaded document does nothing", async (t) => {
  const { documents: store, group, server } = await startDocuments(t);
  await server.administration.replace("a", { text: "old" });
  const edited = store.changes.pending.get("a");
  const receipts = edited === undefined ? [] : [{ name: "a", version: edited.version }];
  await group.execute(encode(commandCodec, { type: "delivered", receipts }));
  await group.execute(encode(commandCodec, { type: "unload", name: "a" }));
  assert.equal(store.isLoaded("a"), false);
  assert.equal((await server.administration.removeVersion("a", 1)).type, "done");
});
