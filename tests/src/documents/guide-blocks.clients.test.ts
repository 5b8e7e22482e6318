/** Runs the short blocks of the guides to documents with PostgreSQL, Express, jose, Python and a browser. */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import type { Server } from "node:http";
import path from "node:path";
import { after, before, beforeEach, test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { run } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { build } from "esbuild";
import pg from "pg";
import { DocumentClient } from "quorate/documents";
import { Documents, type Hooks, postgresHooks } from "quorate/node";
import * as Y from "yjs";

import { blockWith } from "../package/documented-code.ts";
import { COMMAND_MS, InstalledPackage } from "../package/installed-package.ts";
import { linkImports, runBlock } from "../package/run-block.ts";
import { launchBrowser } from "./example-editor.fixture.ts";
import { startInstance } from "./instance.fixture.ts";

const GUIDE = "docs/guides/documents.md";
const DATABASE = "docs/guides/documents-database.md";
const HOOKS = "docs/guides/documents-hooks.md";
const authenticate: Hooks["authenticate"] = ({ token }) =>
  token === "secret" ? { user: "ann", access: "write" } : undefined;

const postgres = new PostgresServer();
// The guide's pool has no options, so it takes its address from these variables.
Object.assign(process.env, { PGHOST: new URL(postgres.url).hostname, PGUSER: "bank", PGPASSWORD: postgres.password });
const pool = new pg.Pool();

before(() => postgres.start(["fsync=off"]));
// Each test begins with the guide's table, in which the document "notes" has the text "legacy".
beforeEach(async () => {
  const doc = new Y.Doc();
  doc.getText("text").insert(0, "legacy");
  await pool.query("DROP TABLE IF EXISTS documents, pages; DROP SCHEMA IF EXISTS quorate_documents CASCADE");
  await pool.query(blockWith("CREATE TABLE", DATABASE));
  await pool.query("INSERT INTO documents VALUES ('notes', $1)", [Y.encodeStateAsUpdate(doc)]);
});
after(() => pool.end().then(() => postgres.remove()));

/** Runs a block that calls `Documents.start`, with a temporary data directory, and returns the documents' content. */
async function startBlock(t: TestContext, code: string, given: object) {
  const local = code.replace('dataDir: "data"', `dataDir: ${JSON.stringify(temporaryDirectory(t))}`);
  const made = await runBlock<{ documents: Documents; pool?: pg.Pool }>(local, { Documents, authenticate, ...given });
  atEnd(t, () => made.documents.close().then(() => made.pool?.end()));
  return made.documents.content("ann");
}

/** Waits until the row of the document "notes" in a table has this text. */
function exported(table: string, text: string): Promise<unknown> {
  return until(`${table} has "${text}"`, async () => {
    const doc = new Y.Doc();
    const { rows } = await pool.query<{ data: Buffer }>(`SELECT data FROM ${table} WHERE name = 'notes'`);
    Y.applyUpdate(doc, rows[0]!.data);
    return doc.getText("text").toJSON() === text;
  });
}

/** Writes a key into a file with a final newline, as `echo` does, and returns the file's path. */
function keyFile(t: TestContext, key: string): string {
  const file = path.join(temporaryDirectory(t), "key");
  fs.writeFileSync(file, `${key}\n`, { mode: 0o600 });
  return file;
}

for (const [place, code, given] of [
  ["in PostgreSQL", blockWith("new pg.Pool()", DATABASE), {}],
  ["on a disk", blockWith("documentsUnloadMs", DATABASE), { pool, postgresHooks }],
] as const) {
  test(`with the log ${place}, an existing row is imported and exported`, async (t) => {
    const content = await startBlock(t, code, given);
    assert.equal(await content.text("notes"), "legacy");
    await content.write("notes", { text: "edited" });
    await exported("documents", "edited");
  });
}

test("the hooks fill the columns for JSON and text of an existing row", async (t) => {
  await pool.query("ALTER TABLE documents RENAME TO pages; ALTER TABLE pages RENAME name TO id");
  await pool.query("ALTER TABLE pages ADD tree jsonb, ADD words text");
  const { hooks } = await runBlock<{ hooks: Hooks }>(`const hooks = ${blockWith('json: "tree"', DATABASE)}`, {
    pool,
    postgresHooks,
  });
  const { content } = await startInstance(t, { database: pool, ...hooks });
  assert.equal(await content.text("notes"), "legacy");
  await content.write("notes", { text: "edited" });
  await until(async () => (await postgres.sql("SELECT words FROM pages")) === "edited");
  assert.deepEqual(await postgres.sql("SELECT tree FROM pages"), { text: "edited" });
});

test("only a document without a row gets the template", async (t) => {
  const { load, template } = await runBlock<Hooks & { template: object }>(blockWith("template", DATABASE), {
    pool,
    postgresHooks,
  });
  const { content } = await startInstance(t, { database: pool, load });
  assert.equal(await content.text("notes"), "legacy");
  assert.deepEqual(await content.json("new"), template);
});

test("the guide's own load and change hooks work on a row that is older than the version column", async (t) => {
  await pool.query(`ALTER TABLE documents RENAME TO pages; ${blockWith("ALTER TABLE", HOOKS)}`);
  const loading = await startBlock(t, blockWith("async load", HOOKS), { pool });
  assert.equal(await loading.text("notes"), "legacy");
  const saving = await startBlock(t, blockWith("async change", HOOKS), { pool });
  await saving.write("notes", { text: "edited" });
  await exported("pages", "edited");
});

test("a node calls all three hooks through Express", async (t) => {
  const [host, key] = [ownAddress(), `whsec_${randomBytes(32).toString("base64")}`];
  process.env["HOOK_KEY"] = key;
  const code = `import express from "express";\nconst app = express();\n${blockWith("hookHandler", HOOKS)}`;
  const { app } = await runBlock<{ app: Pick<Server, "listen"> }>(code, { authenticate, ...postgresHooks(pool) });
  const server = app.listen(3000, host);
  atEnd(t, () => server.close());
  await once(server, "listening");
  const url = `http://${host}:3000/hooks`;
  const flags = {
    documentsHookKeyFile: keyFile(t, key),
    documentsAuthenticateUrl: url,
    documentsLoadUrl: url,
    documentsChangeUrl: url,
  };
  const { open, address } = await startInstance(t, { dataDir: temporaryDirectory(t), flags });
  await (await open("notes", { token: "secret" })).type("!");
  await exported("documents", "legacy!");
  assert.equal((await fetch(`http://${address}/documents/notes`)).status, 401);
});

test("the token that jose signs opens only the documents that it names", async (t) => {
  const key = randomBytes(32).toString("hex");
  process.env["DOCUMENTS_KEY"] = key;
  const { token } = await runBlock<{ token: string }>(blockWith("SignJWT", "docs/guides/documents-access.md"));
  const { address } = await startInstance(t, { database: pool, flags: { documentsKeyFile: keyFile(t, key) } });
  await using client = new DocumentClient({ endpoints: [`http://${address}`], token });
  for (const name of ["notes/ann/1", "welcome"]) await client.write(name, { text: "Hello" });
  await assert.rejects(client.text("notes/bob/1"), { code: "refused" });
});

test("Python changes one field of an existing document", async (t) => {
  const { address, content } = await startInstance(t, { database: pool });
  await content.write("notes", { title: "Lunch", dishes: ["Soup"] });
  const code = blockWith("requests.get", "docs/guides/documents-json.md").replace("127.0.0.1:7500", address);
  const { status, stderr } = await run("env", ["no_proxy=*", "/usr/bin/python3", "-c", code]);
  assert.equal(status, 0, stderr);
  assert.deepEqual(await content.json("notes"), { title: "Menu", dishes: ["Soup"] });
});

/**
 * Returns a function that runs a block in a new tab of one browser, with the server at `address` in place of the
 * guide's.
 */
async function startBrowser(t: TestContext, address: string) {
  // Only the packed package has the build for browsers.
  const installed = new InstalledPackage();
  atEnd(t, () => installed.remove());
  await installed.install();
  const browser = await (await launchBrowser(t)).newContext();
  return async (code: string) => {
    linkImports(installed.directory, code);
    const contents = code.replaceAll(/[\d.]+:7500/g, address).replace("wss://example.com", `ws://${address}`);
    const { outputFiles } = await build({
      stdin: { contents, loader: "ts", resolveDir: installed.directory },
      bundle: true,
      format: "esm",
      write: false,
    });
    const page = await browser.newPage();
    page.setDefaultTimeout(COMMAND_MS);
    page.on("pageerror", (error) => assert.fail(error));
    // The script needs an origin for IndexedDB, and any page of the server gives it one.
    await page.goto(`http://${address}/documents/notes?as=text`);
    await page.addScriptTag({ type: "module", content: outputFiles[0]!.text });
    return page;
  };
}

test("the handler for a deletion discards offline edits, so that they do not enter a new document of that name", async (t) => {
  const { address, content, documents } = await startInstance(t, { database: pool, ...postgresHooks(pool) });
  const openPage = await startBrowser(t, address);
  const code = `${blockWith("clearData", DATABASE)}
    const showDeleted = () => document.body.append("Gone");
    Object.assign(globalThis, { doc, local, provider, text: doc.getText("text") });`;
  const page = await openPage(code);
  await page.waitForFunction(`globalThis.text?.toString() === "legacy" && local.synced`);
  await page.evaluate("provider.disconnect()");
  await page.waitForFunction(`provider.configuration.websocketProvider.status === "disconnected"`);
  // Like Tiptap when it makes a heading, this copies the old text under new ids.
  await page.evaluate("text.insert(0, text.toString())");
  await documents.delete("notes");
  await page.evaluate("void provider.connect()");
  await page.getByText("Gone").waitFor();
  assert.equal(await page.evaluate("doc.isDestroyed"), true);

  await content.write("notes", { text: "new" });
  const next = await openPage(code);
  await next.waitForFunction("globalThis.provider?.synced && local.synced");
  assert.equal(await next.evaluate("text.toString()"), "new");
});

test("in a browser, CodeMirror and the program with a copy both edit an existing document", async (t) => {
  const { address, content } = await startInstance(t, { database: pool, ...postgresHooks(pool) });
  const openPage = await startBrowser(t, address);
  const editor = (await openPage(blockWith("EditorView", GUIDE))).getByRole("textbox");
  await editor.getByText("legacy").click();
  await editor.pressSequentially("!");
  await until(async () => (await content.text("notes")) === "legacy!");
  await openPage(blockWith("yjsReplica", GUIDE));
  await editor.getByText("Hello").waitFor();
});

test("a row that has only JSON or text is neither taken for an empty document nor overwritten", async (t) => {
  await pool.query("ALTER TABLE documents RENAME TO pages; ALTER TABLE pages RENAME name TO id");
  await pool.query("ALTER TABLE pages ADD tree jsonb DEFAULT '{}', ADD words text DEFAULT ''");
  const tree = { type: "doc", content: [{ type: "paragraph", content: [{ type: "text", text: "precious" }] }] };
  await pool.query("INSERT INTO pages (id, tree) VALUES ('json', $1), ('new', DEFAULT)", [tree]);
  await pool.query("INSERT INTO pages (id, tree, data) VALUES ('empty-update', $1, $2)", [tree, Buffer.of(0, 0)]);
  await pool.query("INSERT INTO pages (id, words) VALUES ('text', 'precious')");
  // An editor writes an empty paragraph when somebody opens a page that was never imported.
  const opened = new Y.Doc();
  opened.getXmlFragment("default").insert(0, [new Y.XmlElement("paragraph")]);
  const paragraph = Buffer.from(Y.encodeStateAsUpdate(opened));
  await pool.query("INSERT INTO pages (id, tree, data) VALUES ('paragraph', $1, $2)", [tree, paragraph]);
  await pool.query("INSERT INTO pages (id, words, data) VALUES ('paragraph-text', 'precious', $1)", [paragraph]);
  const hooks = postgresHooks(pool, { table: "pages", columns: { name: "id", json: "tree", text: "words" } });
  const change = (document: string) => hooks.change({ document, update: Uint8Array.of(0, 0), version: 1 });
  for (const document of ["json", "text", "empty-update", "paragraph", "paragraph-text"]) {
    await assert.rejects(hooks.load({ document }), /has content in "tree" or "words", but none in "data"/);
    await assert.rejects(change(document), /import it first/);
  }
  assert.equal(await postgres.sql("SELECT count(*)::int FROM pages p WHERE p::text LIKE '%precious%'"), 5);
  assert.equal(await hooks.load({ document: "new" }), undefined);
  // The second call finds the empty update that the first has written.
  for (const _ of [1, 2]) await change("new");
  await hooks.change({ document: "new", update: paragraph, version: 2 });
  assert.deepEqual(await hooks.load({ document: "new" }), paragraph);

  await runBlock(blockWith("importer.replace", DATABASE), { Documents, pool, postgresHooks });
  await pool.query("DROP SCHEMA quorate_documents CASCADE");
  const { content } = await startInstance(t, { database: pool, ...hooks });
  for (const name of ["json", "empty-update", "paragraph"])
    assert.deepEqual(await content.json(name), { default: tree });
});
