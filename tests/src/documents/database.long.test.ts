/** Embedded nodes that import documents from the application's database and export them there, with real providers. */

import assert from "node:assert/strict";
import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { until } from "@quorate/testkit/wait";
import { DocumentClient } from "quorate/documents";
import { Documents, type DocumentsOptions } from "quorate/node";
import * as Y from "yjs";

import { startInstance as start } from "./instance.fixture.ts";
import { testOneLog } from "./one-log.fixture.ts";

/** A table with the simplest hooks that there are: `change` overwrites the row. */
class Table {
  readonly rows = new Map<string, Uint8Array>();
  readonly loads: string[] = [];
  readonly hooks: DocumentsOptions = {
    load: ({ document }) => {
      this.loads.push(document);
      return this.rows.get(document);
    },
    change: ({ document, update }) => this.rows.set(document, update),
  };

  set(name: string, text: string): void {
    const doc = new Y.Doc();
    doc.getText("text").insert(0, text);
    this.rows.set(name, Y.encodeStateAsUpdate(doc));
  }

  text(name: string): string {
    const doc = new Y.Doc();
    if (this.rows.has(name)) Y.applyUpdate(doc, this.rows.get(name)!);
    return doc.getText("text").toJSON();
  }
}

function newDirectory(): string {
  return mkdtempSync(path.join(directory, "node-"));
}

const directory = mkdtempSync(path.join(os.tmpdir(), "quorate-database-"));
test.after(() => rmSync(directory, { recursive: true }));

testOneLog("a cluster", async () => {
  const members = { n1: `${ownAddress()}:7501`, n2: `${ownAddress()}:7501` };
  const placeOf = (name: string) => ({ name, members, dataDir: newDirectory() });
  return [placeOf("n1"), placeOf("n2")];
});

test("after a replacement, open and returning clients show only the new content", async (t) => {
  const table = new Table();
  const options = { ...table.hooks, dataDir: newDirectory() };
  table.set("page", "old");
  const first = await start(t, options);
  const [away, present] = [await first.open("page"), await first.open("page")];
  away.close();
  await first.documents.replace("page", { text: "new" });
  assert.equal(await first.content.text("page"), "new");
  await present.shows("new");
  present.close();
  await first.documents.close();

  // The row alone keeps the old content out, so an instance that has never seen that content does so too.
  const second = await start(t, { ...table.hooks, dataDir: newDirectory() });
  const returned = await second.open("page", { doc: away.doc });
  await returned.shows("new");
  returned.text.insert(3, "!");
  await until(() => table.text("page") === "new!");
});

test("a document can be put back to a backup, and invalid content is refused", async (t) => {
  const table = new Table();
  table.set("page", "one two");
  const backup = table.rows.get("page")!;
  const { documents, open } = await start(t, { ...table.hooks, dataDir: newDirectory() });
  const editor = await open("page");
  editor.text.delete(0, 4);
  await until(() => table.text("page") === "two");
  await documents.replace("page", backup);
  await editor.shows("one two");
  await until(() => table.text("page") === "one two");
  await assert.rejects(documents.replace("page", Uint8Array.of(9)), { code: "refused" });
  await assert.rejects(documents.replace("page", undefined as never), TypeError);
});

test("a cluster unloads only the documents that are closed on all nodes and were delivered to the change hook", async (t) => {
  const table = new Table();
  const change: DocumentsOptions["change"] = (given) => {
    if (given.document === "undelivered") throw new Error("the database is down");
    return table.hooks.change!(given);
  };
  const hosts = ["n1", "n2", "n3"].map((name) => [name, ownAddress()] as const);
  const members = Object.fromEntries(hosts.map(([name, host]) => [name, `${host}:7501`]));
  const nodes = await Promise.all(
    hosts.map(([name]) => {
      const flags = { documentsUnloadMs: 3000 };
      return start(t, { ...table.hooks, change, name, members, dataDir: newDirectory(), flags });
    }),
  );
  for (const [at, { open }] of nodes.entries()) {
    table.set(`open ${at}`, "open");
    await open(`open ${at}`);
  }
  const { content, open } = nodes[0]!;
  await content.write("undelivered", { text: "kept" });
  table.set("same", "one");
  const same = await open("same");
  same.close();
  same.text.insert(3, " offline");
  // Reading the content would count as a use, so watch the number of loaded documents instead.
  await until(async () => {
    const response = await fetch(`http://${nodes[0]!.documents.address("http")}/metrics`);
    return /^quorate_documents_documents(\{.*\})? 4$/m.test(await response.text());
  });
  await open("same", { doc: same.doc });
  await until(() => table.text("same") === "one offline");
  assert.equal(await content.text("undelivered"), "kept");
  assert.equal(table.loads.filter((name) => name.startsWith("open")).length, 3);

  // Only the leader calls the hook, but each node waits for it.
  for (const [at, { documents }] of nodes.entries()) {
    await documents.replace("replaced", { text: `by ${at}` });
    assert.equal(table.text("replaced"), `by ${at}`);
  }
});

test("JSON that is written over HTTP keeps an editor's cursor, and is applied once", async (t) => {
  const { open, address, content } = await start(t, { dataDir: newDirectory() });
  const client = new DocumentClient({ endpoints: [`http://${address}`] });
  await client.write("page", { text: "one two three" });
  const editor = await open("page");
  const cursor = Y.createRelativePositionFromTypeIndex(editor.text, "one t".length);
  await Promise.all([1, 2].map(() => content.write("page", { text: "first two last" })));
  assert.equal(await client.text("page"), "first two last");
  await editor.shows("first two last");
  assert.equal(Y.createAbsolutePositionFromRelativePosition(cursor, editor.doc)!.index, "first t".length);
  await assert.rejects(client.write("page", { text: [] }), { code: "refused", message: /must be a string/ });
});

test("options that would lose documents are refused", async () => {
  const flags = { documentsUnloadMs: 1000 };
  await assert.rejects(Documents.start({ dataDir: newDirectory(), flags }), /needs the load and change hooks/);
});

test("the file document-hooks allows adding a hook and rolling it back, and members with different hooks warn", async (t) => {
  const members = { n1: `${ownAddress()}:7501`, n2: `${ownAddress()}:7501` };
  const [place, load] = [{ name: "n1", members, dataDir: newDirectory() }, () => ({ text: "row" })];
  const [old, other] = await Promise.all([start(t, place), start(t, { name: "n2", members, dataDir: newDirectory() })]);
  await old.content.write("kept", { text: "kept" });
  appendFileSync(path.join(place.dataDir, "document-hooks"), "load\n");
  await old.documents.close();
  const next = await start(t, { ...place, load });
  assert.equal(await next.content.text("page"), "row");
  for (const { warnings } of [next, other]) await until(() => warnings.join().includes("load and change hooks"));
  await next.documents.close();
  assert.match((await start(t, place)).warnings.join(), /remove the old entry/);
});
