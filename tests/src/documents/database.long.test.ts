/** Embedded nodes whose documents live in the application's database, with real providers. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { until } from "@quorate/testkit/wait";
import { DocumentClient } from "quorate/documents";
import { Documents, type DocumentsOptions } from "quorate/node";
import { WebSocket } from "ws";
import { WebsocketProvider } from "y-websocket";
import * as Y from "yjs";

const NEVER = 3_600_000;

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

async function start(t: TestContext, options: DocumentsOptions) {
  const flags = { documentsChangeMs: 10, logLevel: "silent", ...options.flags };
  const documents = await Documents.start({ ...options, flags });
  const server = createServer(documents.handler("/documents")).listen(0, "127.0.0.1");
  documents.mount(server);
  t.after(() =>
    documents
      .close({ timeoutMs: 0 })
      .catch(() => {})
      .finally(() => server.close()),
  );
  await once(server, "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const open = async (name: string, doc = new Y.Doc()) => {
    // The cast is safe, because the `ws` class has the interface of a browser's WebSocket.
    const WebSocketPolyfill = WebSocket as unknown as typeof globalThis.WebSocket;
    const provider = new WebsocketProvider(`ws://${address}/documents`, name, doc, {
      WebSocketPolyfill,
      disableBc: true,
    });
    t.after(() => {
      provider.destroy();
      provider.awareness.destroy();
    });
    await until(() => provider.synced);
    const text = doc.getText("text");
    const shows = (wanted: string) =>
      until(`an editor shows "${wanted}"`, () => (assert.equal(text.toJSON(), wanted), true));
    return { doc, text, shows, close: () => provider.destroy() };
  };
  return { documents, content: documents.content(), open, address };
}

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
  const second = await start(t, table.hooks);
  const returned = await second.open("page", away.doc);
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

test("a cluster drops the documents that are closed on all nodes and delivered, and no others", async (t) => {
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
  await open("same", same.doc);
  await until(() => table.text("same") === "one offline");
  assert.equal(await content.text("undelivered"), "kept");
  assert.equal(table.loads.filter((name) => name.startsWith("open")).length, 3);

  // Only the leader calls the hook, but each node waits for it.
  for (const [at, { documents }] of nodes.entries()) {
    await documents.replace("replaced", { text: `by ${at}` });
    assert.equal(table.text("replaced"), `by ${at}`);
  }
});

test("two instances without disks show each other's stored edits, and a replacement reaches both", async (t) => {
  const table = new Table();
  table.set("page", "one");
  const options = { ...table.hooks, flags: { documentsRefreshMs: 50 } };
  const [old, next] = [await start(t, options), await start(t, options)];
  const [editor, visitor] = [await old.open("page"), await next.open("page")];
  editor.text.insert(3, " two");
  await visitor.shows("one two");
  visitor.text.delete(0, 4);
  await editor.shows("two");
  await old.documents.replace("page", { text: "imported" });
  await Promise.all([editor.shows("imported"), visitor.shows("imported")]);
});

test("a graceful stop merges its edits with those that another instance has stored", async (t) => {
  const table = new Table();
  table.set("page", "one");
  const options = { ...table.hooks, flags: { documentsChangeMs: NEVER, documentsRefreshMs: NEVER } };
  const [old, next] = [await start(t, options), await start(t, options)];
  await old.content.text("page");
  await next.content.write("page", { text: "zero one" });
  await old.content.write("page", { text: "one two" });
  await next.documents.close();
  await old.documents.close();
  assert.equal(table.text("page"), "zero one two");
});

test("a stop that cannot store an edit says so, and keeps it in a directory", async (t) => {
  const table = new Table();
  const failing = await start(t, { ...table.hooks, change: () => Promise.reject(new Error("down")) });
  await failing.content.write("page", { text: "precious" });
  const { message } = await failing.documents.close({ timeoutMs: 50 }).then(
    () => assert.fail("stop has resolved"),
    (error: Error) => error,
  );
  const dataDir = /dataDir: "(.*)"/.exec(message)![1]!;
  assert.ok(existsSync(dataDir));
  const rescue = await start(t, { ...table.hooks, dataDir });
  await until(() => table.text("page") === "precious");
  await rescue.documents.close();
  rmSync(dataDir, { recursive: true });
});

test("a template in JSON appears once, although two instances have loaded it", async (t) => {
  const table = new Table();
  const load: DocumentsOptions["load"] = ({ document }) => table.rows.get(document) ?? { text: "Dear " };
  const [old, next] = [await start(t, { ...table.hooks, load }), await start(t, { ...table.hooks, load })];
  const editor = await old.open("letter");
  editor.close();
  (await next.open("letter", editor.doc)).text.insert(5, "Bob");
  await until(() => table.text("letter") === "Dear Bob");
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
  const { hooks } = new Table();
  await assert.rejects(Documents.start({}), /without a dataDir.*load and change/);
  await assert.rejects(Documents.start({ ...hooks, members: { n1: "127.0.0.1:7501" } }), /cluster.*dataDir/);
  const flags = { documentsUnloadMs: 1000 };
  await assert.rejects(Documents.start({ dataDir: newDirectory(), flags }), /needs the load and change hooks/);
});
