/** Instances that share only the application's rows. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { ValueLost } from "@quorate/consensus";
import { textOf } from "@quorate/crdt/document";
import { encode } from "@quorate/kernel";
import { until } from "@quorate/testkit/wait";
import * as Y from "yjs";

import { DocumentContent } from "../client/content.ts";
import type { Hooks } from "../hooks/hooks.ts";
import { withContent } from "../hooks/readable.ts";
import { TOO_LARGE } from "../rooms/editing.ts";
import { openWithYWebsocket, type ServiceOptions, startDocuments } from "../service.fixture.ts";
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
  const settings = { documentsChangeMs: 1, documentsRefreshMs: 20, ...options };
  const { url, documents, server } = await startDocuments(t, { hooks, ...settings });
  const content = new DocumentContent(server.trusted(undefined));
  const dropped = () => until(() => !documents.isLoaded("page"));
  const stored = () => until(() => documents.changes.pending.size === 0);
  return { url, documents, administration: server.administration, content, dropped, stored };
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

/** Returns a row whose delete set does not name all that is deleted: somebody typed in a paragraph that another removed. */
function mergedRow(): Uint8Array {
  const page = pageOf("one", "two", "three");
  const [deleter, typist] = [docOf(page), docOf(page)];
  deleter.getXmlFragment("default").delete(2);
  paragraphOf(typist, 2).insert(0, "typed ");
  return Y.mergeUpdates([deleter, typist].map((doc) => Y.encodeStateAsUpdate(doc)));
}

test("an offline edit survives when its document is dropped and loaded from a merged row", async (t) => {
  const table = new Table();
  table.rows.set("page", mergedRow());
  const { content, dropped } = await start(t, table.hooks, { documentsUnloadMs: 1 });
  const offline = docOf((await content.read("page"))!);
  paragraphOf(offline, 0).insert(3, " offline");
  await dropped();
  await content.apply("page", Y.encodeStateAsUpdate(offline));
  await until(() => table.changes > 0);
  assert.equal(table.text("page"), "one offline\ntwo");
});

test("instances that read, drop and read a merged row again do not change it", async (t) => {
  const table = new Table();
  table.rows.set("page", mergedRow());
  const reading = [1, 2].map(async () => {
    const { content, dropped, stored } = await start(t, table.hooks, { documentsUnloadMs: 1 });
    await content.text("page");
    await dropped();
    assert.equal(await content.text("page"), "one\ntwo");
    await stored();
  });
  await Promise.all(reading);
  assert.equal(table.changes, 0);
});

for (const isRowWritten of [false, true]) {
  const also = isRowWritten ? ", even if the application has also written it into the row" : "";
  test(`a backup that two instances put back at once appears once${also}`, async (t) => {
    const [table, backup] = [new Table(), pageOf("one", "two")];
    const edited = docOf(backup);
    edited.getXmlFragment("default").delete(0);
    table.rows.set("page", Y.encodeStateAsUpdate(edited));
    let resolve!: () => void;
    const bothHaveReplaced = new Promise<void>((done) => (resolve = done));
    const change: Hooks["change"] = (given) => bothHaveReplaced.then(() => table.hooks.change(given));
    const instances = await Promise.all([1, 2].map(() => start(t, { ...table.hooks, change })));
    for (const [at, { content }] of instances.entries()) await content.apply("page", pageOf(`only on ${at}`));
    if (isRowWritten) table.rows.set("page", backup);
    const answers = Promise.all(instances.map(({ administration }) => administration.replace("page", backup)));
    await until(() => instances.every(({ documents }) => documents.changes.awaited("page")));
    resolve();
    for (const { type } of await answers) assert.equal(type, "done");
    assert.equal(table.text("page"), "one\ntwo");
  });
}

test("a replacement also deletes what was stored since the instance last read the row", async (t) => {
  const table = new Table();
  table.rows.set("page", pageOf("old"));
  const { content, administration, stored } = await start(t, table.hooks, { documentsRefreshMs: NEVER });
  await content.text("page");
  table.rows.set("page", pageOf("stored elsewhere"));
  await administration.replace("page", pageOf("new"));
  await stored();
  assert.equal(table.text("page"), "new");
});

test("a deleted document stays empty although its row is removed and it is dropped", async (t) => {
  const [table, page] = [new Table(), pageOf("secret")];
  table.rows.set("page", page);
  const change: Hooks["change"] = ({ document }) => table.rows.delete(document);
  const { content, administration, dropped } = await start(t, { ...table.hooks, change }, { documentsUnloadMs: 1 });
  await administration.delete("page");
  await dropped();
  await content.apply("page", page);
  assert.equal(await content.text("page"), undefined);
});

test("a document is refreshed while the loads of many others hang", async (t) => {
  const table = new Table();
  const hanging = new Set<string>();
  let isDown = false;
  const load: Hooks["load"] = (request) => {
    if (!isDown || request.document === "page") return table.hooks.load(request);
    hanging.add(request.document);
    return new Promise(() => {});
  };
  const { url, documents } = await start(t, { ...table.hooks, load }, { documentsHookMs: 600_000 });
  const names = ["page", ...Array.from({ length: 6 }, (_, at) => `hangs-${at}`)];
  const editors = names.map((name) => openWithYWebsocket(t, url, name));
  await until(() => editors.every(({ provider }) => provider.synced));
  isDown = true;
  await until(() => hanging.size === names.length - 1);
  table.rows.set("page", pageOf("stored elsewhere"));
  await until(() => textOf(documents.read("page")) === "stored elsewhere");
});

test("an operator's command takes the last user's context into the log, and leaves it in place for refreshes", async (t) => {
  const table = new Table();
  table.rows.set("page", pageOf("old"));
  const [loads, logged]: [unknown[], unknown[]] = [[], []];
  const { url, administration, content, documents, stored } = await start(t, {
    authenticate: () => ({ user: "ann", access: "write", context: "tenant" }),
    load: (request) => (loads.push(request.context), table.hooks.load(request)),
    // The leader may be another node, which knows only what the log has told it.
    change: (given) => (logged.push(documents.changes.contextOf("page")), table.hooks.change(given)),
  });
  const { provider } = openWithYWebsocket(t, url, "page");
  await until(() => provider.synced);
  await administration.guardedBy(() => true, "operator").replace("page", pageOf("new"));
  await until(() => loads.at(-1) === "tenant");
  loads.length = 0;
  await administration.restore("page", (await content.versions("page"))![0]!.timeMs);
  await stored();
  await administration.replace("page", pageOf("newer"));
  await administration.delete("page");
  assert.deepEqual(logged, ['"operator"', '"tenant"', '"tenant"', '"tenant"']);
  assert.deepEqual([table.text("page"), new Set(loads)], ["", new Set(["tenant"])]);
});

test("without refreshes, a loaded document is replaced and deleted without a call of load", async (t) => {
  const load = t.mock.fn(() => pageOf("template"));
  const { administration, content } = await start(t, { load, change() {} }, { documentsRefreshMs: 0 });
  const givenUp = administration.guardedBy(() => false);
  await Promise.all([content.text("page"), givenUp.replace("page", pageOf("new"))]);
  assert.equal((await givenUp.replace("page", pageOf("new"))).type, "unavailable");
  assert.equal(await content.text("page"), "template");
  assert.deepEqual([(await administration.delete("page")).type, load.mock.callCount()], ["done", 1]);
});

test("a replacement for which the node has no memory is refused", async (t) => {
  const { administration, content, documents } = await start(t, {}, { documentsRefreshMs: 0 });
  await content.apply("page", pageOf("old"));
  t.mock.method(documents, "hasRoomFor", () => false);
  assert.deepEqual(await administration.replace("page", pageOf("new")), { type: "refused", reason: TOO_LARGE });
  assert.equal(await content.text("page"), "old");
});

test("an edit without a context is stored, although `load` needs one", async (t) => {
  const table = new Table();
  table.rows.set("page", pageOf("old"));
  const { url, content, stored } = await start(t, {
    ...table.hooks,
    authenticate: () => ({ user: "ann", access: "write", context: "tenant" }),
    load: (request) => (assert.equal(request.context, "tenant"), table.hooks.load(request)),
  });
  const { provider } = openWithYWebsocket(t, url, "page");
  await until(() => provider.synced);
  await content.apply("page", pageOf("new"));
  await stored();
  assert.match(String(table.text("page")), /new/);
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
  const { documents } = await start(t, {}, { documentsRefreshMs: 0 });
  documents.changes.add("page", "", 1);
  const command = { type: "restore", name: "page", versionMs: 1, restores: 0, update: pageOf() } as const;
  assert.equal(documents.apply(encode(commandCodec, { type: "awaited", command }), { timeMs: 1 }).type, "refused");
});

/** Opens "page" in an editor. `refreshes` waits until `load` has been called a few more times. */
async function startEditing(t: TestContext, hooks: Required<Pick<Hooks, "load" | "change">>) {
  const load = t.mock.fn(hooks.load);
  const started = await start(t, { ...hooks, load }, { documentsRefreshMs: 5, onHookFailure() {} });
  const { provider, doc } = openWithYWebsocket(t, started.url, "page");
  await until(() => provider.synced);
  const refreshes = async (): Promise<void> => {
    const calls = load.mock.callCount();
    await until(() => load.mock.callCount() >= calls + 5);
  };
  return { ...started, doc, refreshes };
}

for (const loss of ["an insertion", "a deletion", "everything", "all but the template"]) {
  test(`a row that has lost ${loss} is stored again, once`, async (t) => {
    const table = new Table();
    const template = loss === "all but the template" ? { title: "Untitled" } : undefined;
    const load: Hooks["load"] = (request) => table.hooks.load(request) ?? template;
    const { content, doc, refreshes } = await startEditing(t, { ...table.hooks, load });
    await content.apply("page", pageOf("one", "two"));
    await until(() => table.changes === 1 && doc.getXmlFragment("default").length === 2);
    const backup = table.rows.get("page")!;
    if (loss === "a deletion") doc.getXmlFragment("default").delete(0);
    else paragraphOf(doc, 0).insert(0, "typed ");
    await until(() => table.changes === 2);
    const text = table.text("page");
    for (const changes of [3, 4]) {
      await refreshes();
      if (loss.startsWith("a ") || loss.startsWith("an ")) table.rows.set("page", backup);
      else table.rows.delete("page");
      await until(() => table.changes === changes);
    }
    await refreshes();
    assert.deepEqual([table.text("page"), table.changes], [text, 4]);
  });
}

test("a document whose row is damaged is kept until the repaired row has it", async (t) => {
  const table = new Table();
  const { content, documents, stored } = await startEditing(t, table.hooks);
  await content.apply("page", pageOf("edited"));
  await stored();
  table.rows.set("page", Uint8Array.of(255, 255));
  await until(() => !documents.mayDrop("page"));
  table.rows.delete("page");
  await stored();
  assert.equal(table.text("page"), "edited");
});

test("a merged row, JSON that is no template, and the removed row of a deleted document are not stored again", async (t) => {
  let row: Awaited<ReturnType<NonNullable<Hooks["load"]>>> = mergedRow();
  const change = t.mock.fn(() => (row = undefined));
  const { administration, refreshes } = await startEditing(t, { load: () => row, change });
  await refreshes();
  row = { title: "stored elsewhere" };
  await refreshes();
  assert.equal(change.mock.callCount(), 0);
  await administration.delete("page");
  await refreshes();
  assert.equal(change.mock.callCount(), 1);
});

test("a read that a store has overtaken does not count as a loss", async (t) => {
  const table = new Table();
  let answer: (() => void) | undefined;
  const load: Hooks["load"] = (request) => {
    const row = table.hooks.load(request);
    // Hold up the first read after the confirmation, because later ones are not compared again.
    const isSlow = table.changes === 1 && documents.changes.pending.size === 0 && answer === undefined;
    return isSlow ? new Promise((resolve) => (answer = () => resolve(row))) : row;
  };
  const { doc, documents, stored, refreshes } = await startEditing(t, { ...table.hooks, load });
  Y.applyUpdate(doc, pageOf("one"));
  await until(() => answer);
  Y.applyUpdate(doc, pageOf("two"));
  await until(() => table.changes === 2);
  await stored();
  answer!();
  await refreshes();
  await stored();
  assert.equal(table.changes, 2);
});

test("a document is stored again only once if load never returns what was stored", async (t) => {
  const change = t.mock.fn();
  const { content, stored, refreshes } = await startEditing(t, { load: () => undefined, change });
  await content.apply("page", pageOf("one"));
  await until(() => change.mock.callCount() === 2);
  await content.apply("page", pageOf("two"));
  await until(() => change.mock.callCount() >= 3);
  await stored();
  await refreshes();
  await stored();
  assert.equal(change.mock.callCount(), 3);
});

test("the last user's context is masked when the read before an operator's change fails", async (t) => {
  const table = new Table();
  table.rows.set("page", pageOf("old"));
  let [isDown, reads] = [false, 0];
  const hooks: Hooks = {
    ...table.hooks,
    authenticate: () => ({ user: "ann", access: "write", context: "secret-token" }),
    load: (request) => {
      if (isDown && ++reads > 1) throw new Error(`401 for ${String(request.context)}`);
      return table.hooks.load(request);
    },
  };
  const failures = new Map<string, unknown>();
  const { url, administration } = await start(t, hooks, {
    documentsRefreshMs: NEVER,
    onHookFailure: (hook, error) => failures.set(hook, error),
  });
  const { provider } = openWithYWebsocket(t, url, "page");
  await until(() => provider.synced);
  // The deletion's own read succeeds, and the one before its change fails.
  isDown = true;
  await administration.delete("page");
  isDown = false;
  assert.equal(String(failures.get("change")), "Error: 401 for [context]");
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

test("of replacements and deletions in a row, the last one wins on whichever instance it is made", async (t) => {
  const table = new Table();
  table.rows.set("page", pageOf("old"));
  const options = { documentsChangeMs: NEVER, documentsRefreshMs: NEVER };
  const instances = await Promise.all([1, 2].map(() => start(t, table.hooks, options)));
  const [a, b] = instances.map(({ administration }) => administration);
  const calls = [
    [a, "X"],
    [a, ""],
    [b, "X"],
    [a, "X"],
    [a, "Y"],
    [b, "X"],
    [a, ""],
    [b, "Y"],
    [a, ""],
  ] as const;
  for (const [instance, text] of calls) {
    const { type } = await (text === "" ? instance!.delete("page") : instance!.replace("page", pageOf(text)));
    assert.deepEqual([type, table.text("page")], ["done", text]);
  }
});

test("of different replacements at once in one cluster, exactly one stays", async (t) => {
  const { administration, content } = await start(t, {}, { documentsRefreshMs: 0 });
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

test("a replacement does not rely on a read that began before it", async (t) => {
  const table = new Table();
  table.rows.set("page", pageOf("old"));
  let answer: (() => void) | undefined;
  const load: Hooks["load"] = (request) => {
    const row = table.hooks.load(request);
    return answer === undefined ? new Promise((resolve) => (answer = () => resolve(row))) : row;
  };
  const { administration, content } = await start(t, { ...table.hooks, load }, { documentsRefreshMs: NEVER });
  const reading = content.text("page");
  await until(() => answer);
  table.rows.set("page", pageOf("stored elsewhere"));
  const replacing = administration.replace("page", pageOf("new"));
  await administration.catchUp();
  answer!();
  await Promise.all([reading, replacing]);
  assert.equal(table.text("page"), "new");
});

test("a row that another instance has changed is merged, whether this one has last read or written it", async (t) => {
  const table = new Table();
  table.rows.set("page", pageOf("a"));
  const change: Hooks["change"] = ({ update }) => table.rows.set("page", update);
  const { administration, content, stored } = await start(t, { ...table.hooks, change }, { documentsRefreshMs: NEVER });
  const loading = administration["options"].loading;
  const refreshed = async (): Promise<string> => {
    await new Promise((resolve) => loading.prepareLatest("page", undefined, resolve));
    return (await content.text("page"))!.split("\n").toSorted().join("");
  };
  const storeElsewhere = (line: string) =>
    table.rows.set("page", Y.mergeUpdates([table.rows.get("page")!, pageOf(line)]));
  assert.equal(await refreshed(), "a");
  storeElsewhere("b");
  assert.equal(await refreshed(), "ab");
  // The store below merges this edit into the row. The node must not conclude that it has that row's edits itself.
  storeElsewhere("c");
  await content.apply("page", pageOf("d"));
  await stored();
  assert.equal(await refreshed(), "abcd");
});

test("a document can be deleted although the disk has lost it, so that its row cannot be merged", async (t) => {
  const table = new Table();
  const { administration, content, documents } = await start(
    t,
    { load: table.hooks.load },
    { documentsRefreshMs: NEVER },
  );
  await content.apply("page", pageOf("old"));
  table.rows.set("page", pageOf("stored"));
  t.mock.method(documents, "read", (): never => {
    throw new ValueLost("no member has a copy", { ref: 1 });
  });
  assert.deepEqual([(await administration.delete("page")).type, documents.size], ["done", 0]);
});
