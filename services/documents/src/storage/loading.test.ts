/** Documents that are imported from the application's rows, and exported there. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { encode } from "@quorate/kernel";
import { until } from "@quorate/testkit/wait";
import * as Y from "yjs";

import { DocumentContent } from "../client/content.ts";
import type { Hooks } from "../hooks/hooks.ts";
import { withContent } from "../hooks/readable.ts";
import { type ServiceOptions, startDocuments } from "../service.fixture.ts";
import { commandCodec } from "../state/commands.ts";

const NEVER = 3_600_000;

/** Rows with the hooks of the guide, which merge updates without applying them. */
class Table {
  readonly rows = new Map<string, Uint8Array>();
  changes = 0;
  readonly hooks = {
    load: ({ document }) => this.rows.get(document),
    change: ({ document, update }) => {
      const row = this.rows.get(document);
      this.changes++;
      this.rows.set(document, row ? Y.mergeUpdates([row, update]) : update);
    },
  } satisfies Hooks;

  text(name: string): string | null {
    return withContent({ update: this.rows.get(name)! }).text;
  }
}

async function start(t: TestContext, hooks: Hooks, options: ServiceOptions = {}) {
  const settings = { documentsChangeMs: 1, ...options };
  const { url, documents, server } = await startDocuments(t, { hooks, ...settings });
  const content = new DocumentContent(server.trusted(undefined));
  const unloaded = () => until(() => !documents.isLoaded("page"));
  const stored = () => until(() => documents.changes.pending.size === 0);
  return { url, documents, administration: server.administration, content, unloaded, stored };
}

function docOf(update: Uint8Array): Y.Doc {
  const doc = new Y.Doc();
  Y.applyUpdate(doc, update);
  return doc;
}

function paragraphOf(doc: Y.Doc, at: number): Y.XmlText {
  return (doc.getXmlFragment("default").get(at) as Y.XmlElement).get(0) as Y.XmlText;
}

function pageOf(...lines: string[]): Uint8Array {
  const doc = new Y.Doc();
  for (const line of lines) {
    const paragraph = new Y.XmlElement("paragraph");
    doc.getXmlFragment("default").push([paragraph]);
    paragraph.push([new Y.XmlText(line)]);
  }
  return Y.encodeStateAsUpdate(doc);
}

/**
 * Returns a row whose delete set does not name all that is deleted: somebody typed in a paragraph that another removed.
 */
function mergedRow(): Uint8Array {
  const page = pageOf("one", "two", "three");
  const [deleter, typist] = [docOf(page), docOf(page)];
  deleter.getXmlFragment("default").delete(2);
  paragraphOf(typist, 2).insert(0, "typed ");
  return Y.mergeUpdates([deleter, typist].map((doc) => Y.encodeStateAsUpdate(doc)));
}

test("an offline edit survives when its document is unloaded and loaded from a merged row", async (t) => {
  const table = new Table();
  table.rows.set("page", mergedRow());
  const { content, unloaded } = await start(t, table.hooks, { documentsUnloadMs: 1 });
  const offline = docOf((await content.read("page"))!);
  paragraphOf(offline, 0).insert(3, " offline");
  await unloaded();
  await content.apply("page", Y.encodeStateAsUpdate(offline));
  await until(() => table.changes > 0);
  assert.equal(table.text("page"), "one offline\ntwo");
});

test("instances that read, unload and read a merged row again do not change it", async (t) => {
  const table = new Table();
  table.rows.set("page", mergedRow());
  const reading = [1, 2].map(async () => {
    const { content, unloaded, stored } = await start(t, table.hooks, { documentsUnloadMs: 1 });
    await content.text("page");
    await unloaded();
    assert.equal(await content.text("page"), "one\ntwo");
    await stored();
  });
  await Promise.all(reading);
  assert.equal(table.changes, 0);
});

test("a deleted document is not unloaded, so its template is not loaded again", async (t) => {
  const page = pageOf("template");
  const { content, administration, documents } = await start(
    t,
    { load: () => page, change() {} },
    { documentsUnloadMs: 1 },
  );
  await administration.delete("page");
  await content.text("other");
  await until(() => !documents.isLoaded("other"));
  await assert.rejects(content.apply("page", page), { code: "refused", message: /was deleted/ });
  assert.equal(await content.text("page"), undefined);
});

test("a loaded document is replaced and deleted without a call of load", async (t) => {
  const load = t.mock.fn(() => pageOf("template"));
  const { administration, content } = await start(t, { load, change() {} });
  const givenUp = administration.guardedBy(() => false);
  await Promise.all([content.text("page"), givenUp.replace("page", pageOf("new"))]);
  assert.equal((await givenUp.replace("page", pageOf("new"))).type, "unavailable");
  assert.equal(await content.text("page"), "template");
  assert.deepEqual([(await administration.delete("page")).type, load.mock.callCount()], ["done", 1]);
});

test("a replacement for which the node has no memory is refused", async (t) => {
  const { administration, content, documents } = await start(t, {});
  await content.apply("page", pageOf("old"));
  t.mock.method(documents, "sizeFault", () => "no room");
  assert.deepEqual(await administration.replace("page", pageOf("new")), { type: "refused", reason: "no room" });
  assert.equal(await content.text("page"), "old");
});

test("a restore that the hook cannot store says so, and an operator can give it a context", async (t) => {
  const table = new Table();
  const change: Hooks["change"] = (given) => (assert.equal(given.context, "valid"), table.hooks.change(given));
  const { administration, content } = await start(t, { ...table.hooks, change }, { onHookFailure() {} });
  const operator = administration.guardedBy(() => true, "valid");
  await operator.replace("page", pageOf("old"));
  await operator.keep("page", "first");
  const { timeMs } = (await content.versions("page"))!.find(({ label }) => label === "first")!;
  await operator.replace("page", pageOf("new"));
  assert.equal((await administration.restore("page", timeMs)).type, "undelivered");
  assert.deepEqual([(await operator.restore("page", timeMs)).type, table.text("page")], ["done", "old"]);
});

test("a missing version is not restored, even while a change is undelivered", async (t) => {
  const { documents } = await start(t, {});
  documents.changes.add("page", "", 1);
  const command = { type: "restore", name: "page", versionMs: 1, restores: 0, update: pageOf() } as const;
  assert.equal(documents.apply(encode(commandCodec, { type: "awaited", command }), { timeMs: 1 }).type, "refused");
});

test("an update that depends on missing edits cannot replace a document", async (t) => {
  const [table, page] = [new Table(), pageOf("old")];
  table.rows.set("page", page);
  const { content, administration } = await start(t, table.hooks);
  const edited = docOf(page);
  paragraphOf(edited, 0).insert(3, " and new");
  const difference = Y.encodeStateAsUpdate(edited, Y.encodeStateVectorFromUpdate(page));
  assert.equal((await administration.replace("page", difference)).type, "refused");
  assert.equal(await content.text("page"), "old");
});

test("of different replacements at once in one cluster, exactly one stays", async (t) => {
  const { administration, content } = await start(t, {});
  await Promise.all(["X", "Y", "Z"].map((text) => administration.replace("page", pageOf(text))));
  assert.match((await content.text("page"))!, /^[XYZ]$/);
});

test("a replacement is confirmed although the document keeps changing", async (t) => {
  const table = new Table();
  let isTyping = true;
  const change: Hooks["change"] = async (given) => {
    if (isTyping) await content.apply("page", pageOf("typed"));
    table.hooks.change(given);
  };
  const { administration, content } = await start(t, { ...table.hooks, change });
  assert.equal((await administration.replace("page", pageOf("new"))).type, "done");
  isTyping = false;
});

test("a deletion that the hook cannot store says why, and can be repeated with another context", async (t) => {
  const table = new Table();
  table.rows.set("page", pageOf("secret"));
  const change: Hooks["change"] = (given) => {
    if (given.context !== "valid") throw new Error(`401 for ${String(given.context)}`);
    assert.deepEqual(given.users, []);
    table.hooks.change(given);
  };
  const { administration } = await start(t, { ...table.hooks, change }, { onHookFailure() {} });
  const remove = (context: string) => administration.guardedBy(() => true, context).delete("page");
  assert.deepEqual(await remove("expired"), {
    type: "undelivered",
    reason: "page is deleted here, but the change hook has yet to store that: 401 for [context]",
  });
  assert.deepEqual([(await remove("valid")).type, table.text("page")], ["done", ""]);
});

test("the calls on a damaged row name the damage, and work again once the row is cleared", async (t) => {
  const table = new Table();
  table.rows.set("page", Uint8Array.of(1, 2, 3, 4));
  const { administration } = await start(t, table.hooks, { documentsUnloadMs: NEVER, onHookFailure() {} });
  const replace = () => administration.replace("page", pageOf("good"));
  for (const answer of [await replace(), await administration.delete("page"), await administration.keep("page", "a")]) {
    assert.match(JSON.stringify(answer), /"refused".*what the load hook has returned for page cannot be stored/);
  }
  table.rows.delete("page");
  assert.deepEqual([(await replace()).type, table.text("page")], ["done", "good"]);
});

test("a node without a load hook refuses an unloaded document, and logs why", async (t) => {
  const failures: unknown[] = [];
  const { documents, content } = await start(t, {}, { onHookFailure: (_hook, error) => failures.push(error) });
  await content.write("page", { text: "kept" });
  // An earlier release, which had the hook, has unloaded the document.
  documents.documents.get("page")!.isUnloaded = true;
  await assert.rejects(content.text("page"), /could not be loaded/);
  assert.match(String(failures[0]), /page was unloaded, and this node has no load hook/);
});
