import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, get, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";

import { Doc, SharedText } from "@quorate/package/crdt";
import { DocumentClient, SharedDocument } from "@quorate/package/documents";
import { type DocumentChange, Documents } from "@quorate/package/node";

/** The hook of an instance that admits no client. */
const authenticate = (): undefined => undefined;

test("documents are served at a path of the application's server, with its hooks", async (t) => {
  const dataDir = await mkdtemp(path.join(os.tmpdir(), "quorate-documents-"));
  const template = new Doc({ client: 1 });
  template.root("text", SharedText).insert(0, "Dear ");
  const users = new Set(["ann"]);
  const changes: DocumentChange[] = [];
  const documents = await Documents.start({
    dataDir,
    authenticate: ({ token }) => (users.has(token) ? { user: token, access: "write" } : undefined),
    load: () => template.encode(),
    change: (change) => changes.push(change),
    flags: { documentsChangeMs: 10 },
  });
  const server = createServer(documents.handler("/app/documents")).listen(0, "127.0.0.1");
  documents.mount(server, "/app/documents");
  t.after(async () => {
    await documents.close();
    server.close();
    await rm(dataDir, { recursive: true });
  });
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/app`;
  const doc = new Doc({ client: 2 });
  const letter = new SharedDocument({ endpoints: [url], name: "letter", doc, token: "ann" });
  t.after(() => letter.close());
  const text = doc.root("text", SharedText);
  await until(() => text.toString() === "Dear ");
  text.insert(5, "Bob");
  await until(() => changes.length > 0);
  assert.deepEqual([changes[0]!.document, changes[0]!.users], ["letter", ["ann"]]);
  assert.deepEqual([changes[0]!.json, changes[0]!.text], [{ text: "Dear Bob" }, "Dear Bob"]);

  await documents.keep("letter", "first");
  const content = new DocumentClient({ endpoints: [url], token: "ann" });
  const version = (await content.versions("letter"))!.at(-1)!;
  template.root("text", SharedText).insert(0, "My ");
  await documents.content("bob").apply("letter", template.encode());
  assert.equal(await content.text("letter"), "My Dear Bob");
  await documents.restore("letter", version.timeMs);
  assert.equal(await documents.content().text("letter"), "Dear Bob");

  await documents.delete("letter");
  await until(() => text.toString() === "" && changes.at(-1)!.isDeleted);
  assert.equal(await content.text("letter"), undefined);
  await until(() => letter.problem === "document-deleted");
  await documents.replace("letter", { text: "Dear Cy" });
  letter.reconnect();
  await until(() => text.toString() === "Dear Cy");

  const express = Object.assign(new EventEmitter(), { listen() {} });
  assert.throws(() => documents.mount(express as never), /app\.listen/);

  assert.throws(() => documents.accept({} as never, {} as never), /WebSocket of the ws package/);
  await assert.rejects(documents.revoke({ user: "ann", document: "letter" } as never), /not both/);
  await assert.rejects(documents.revoke({ name: "letter" } as never), /target.name is not an option/);
  assert.deepEqual(await documents.users("letter"), [{ user: "ann", access: "write", connections: 1 }]);

  users.clear();
  await documents.revoke("ann");
  await until(() => letter.status === "refused");

  const other = get(`${url}/documents2`, { headers: { connection: "upgrade", upgrade: "websocket" } });
  const [response] = (await once(other, "response")) as [IncomingMessage];
  assert.equal(response.resume().statusCode, 404);
});

test("a start needs a way to decide who gets in, or the flag that admits everybody", async (t) => {
  const dataDir = await newDirectory(t);
  for (const place of [{ dataDir }, { database: "postgres://127.0.0.1:1/none" }]) {
    const wayOut = { name: "TypeError", message: /`authenticate`.*documentsAnonymous: true/ };
    await assert.rejects(Documents.start({ ...place, authenticate: undefined }), wayOut);
    const flags = { documentsJwksUrl: "http://127.0.0.1:1/keys" };
    await assert.rejects(Documents.start({ ...place, authenticate, flags }), /needs --documents-token-audience/);
  }
  const readThrough = async (hooks: object) => {
    await using documents = await Documents.start({ dataDir, flags: { documentsAnonymous: true }, ...hooks });
    await documents.content().write("notes", { text: "open" });
    return (await fetch(`http://${documents.address("http")}/documents/notes`)).status;
  };
  assert.deepEqual([await readThrough({}), await readThrough({ authenticate })], [200, 401]);
});

test("an instance whose members are missing founds no cluster of its own", async (t) => {
  const dataDir = await newDirectory(t);
  for (const more of [{ members: undefined }, { name: "n2", secret: "s".repeat(32) }]) {
    await assert.rejects(Documents.start({ dataDir, authenticate, ...more }), /would found a cluster of its own/);
  }
});

test("a misspelled or doubled hook is an error", async () => {
  const dataDir = path.join(os.tmpdir(), "quorate-never-created");
  const misspelled = { dataDir, onAuthenticate: () => {} };
  await assert.rejects(Documents.start(misspelled), /onAuthenticate is not an option/);
  const flags = { documentsLoadUrl: "http://127.0.0.1:1/" };
  await assert.rejects(Documents.start({ dataDir, flags }), /needs --documents-hook-key-file/);
  await assert.rejects(Documents.start({ dataDir, flags, load: () => null }), /already provides that hook/);
});

test("a call that was cancelled while it waited for the load hook writes nothing afterwards", async (t) => {
  const dataDir = await mkdtemp(path.join(os.tmpdir(), "quorate-documents-"));
  const template = new Doc({ client: 1 });
  template.root("text", SharedText).insert(0, "Dear");
  const stop = new AbortController();
  const load = (): Uint8Array => {
    stop.abort();
    return template.encode();
  };
  const documents = await Documents.start({
    dataDir,
    authenticate,
    load,
    change() {},
    flags: { documentsUnloadMs: 60_000 },
  });
  t.after(async () => {
    await documents.close();
    await rm(dataDir, { recursive: true });
  });
  const cancelled = documents.keep("letter", "cancelled", { signal: stop.signal });
  await assert.rejects(cancelled, { code: "cancelled", outcome: "never" });
  await documents.keep("letter", "later");
  const labels = (await documents.content().versions("letter"))!.map(({ label }) => label);
  assert.deepEqual(labels.filter(Boolean), ["later"]);
});

test("the calls that may load a document pass their context to the hooks", async (t) => {
  const [contexts, changed] = [new Set<string>(), [] as unknown[]];
  const load = ({ document, context }: { document: string; context?: unknown }) => {
    contexts.add(`${document} ${String(context)}`);
    return { text: "Dear" };
  };
  const documents = await Documents.start({
    dataDir: await newDirectory(t),
    authenticate,
    load,
    change: ({ context }) => changed.push(context),
  });
  try {
    await documents.keep("kept", "label", { context: "a" });
    await documents.replace("replaced", { text: "Hello" }, { context: "b" });
    await documents.delete("deleted", { context: "c" });
  } finally {
    await documents.close();
  }
  assert.deepEqual([...contexts], ["kept a", "replaced b", "deleted c"]);
  assert.deepEqual(changed, ["b", "c"]);
});

test("a replacement that the change hook has not stored has an unknown outcome, and is stored later", async (t) => {
  const stored: unknown[] = [];
  let calls = 0;
  const change = ({ text }: DocumentChange) => (++calls === 1 ? Promise.reject(new Error("down")) : stored.push(text));
  await using documents = await Documents.start({
    dataDir: await newDirectory(t),
    authenticate,
    load: () => undefined,
    change,
    flags: { logLevel: "silent" },
  });
  const expected = { code: "unavailable", outcome: "unknown", message: /has yet to store that: down/ };
  await assert.rejects(documents.replace("page", { text: "new" }), expected);
  await documents.close();
  assert.deepEqual(stored, ["new"]);
});

test("a start needs exactly one place for the log, and refuses the options that would have no effect there", async (t) => {
  const database = "postgres://127.0.0.1:1/none";
  await assert.rejects(Documents.start({ load: () => null, change() {} }), /`database`.*PostgreSQL.*`dataDir`/);
  for (const more of [{ dataDir: "data" }, { members: {} }, { flags: { documentsUnloadMs: 1 } }]) {
    await assert.rejects(Documents.start({ database, ...more }), /has no effect with `database`/);
  }
  const unset = { database: undefined, dataDir: await newDirectory(t), authenticate };
  await assert.rejects(
    Documents.start(unset).then((started) => started.close()),
    /`database` is undefined.*leave out/,
  );
  await assert.rejects(Documents.start({ database, flags: { httpPort: 1 } }), /httpPort is not an option/);
  await assert.rejects(Documents.start({ database: "mysql://db", authenticate }), TypeError);
  await assert.rejects(Documents.start({ database, authenticate, signal: AbortSignal.timeout(50) }), {
    code: "cancelled",
  });
});

test("Documents starts only with the hooks that the file document-hooks in its data directory allows", async (t) => {
  const dataDir = await newDirectory(t);
  const start = async (hooks: object) => (await Documents.start({ dataDir, authenticate, ...hooks })).close();
  await start({});
  await assert.rejects(start({ change() {} }), /allows only "none".*to that file$/);
  await assert.rejects(start({ load() {} }), /allows only "none".*overwrites your row$/);
  await writeFile(path.join(dataDir, "document-hooks"), "load, change\n");
  await assert.rejects(start({ change() {} }), /has the line "load, change"/);
  await writeFile(path.join(dataDir, "document-hooks"), "change \r\n\r\n");
  await start({ change() {} });
});

test("deleting a missing document does nothing", async (t) => {
  await using documents = await Documents.start({ dataDir: await newDirectory(t), authenticate });
  await documents.delete("missing");
  assert.equal(await documents.content().text("missing"), undefined);
});

test("when the limit on concurrent hook calls is reached, replace waits for as long as its timeoutMs allows", async (t) => {
  let failures = 0;
  await using documents = await Documents.start({
    dataDir: await newDirectory(t),
    authenticate,
    change({ document }) {
      if (document === "failing" && failures++ === 0) throw new Error("down");
    },
    flags: { documentsChangeCalls: 1, documentsHookMs: 10, logLevel: "silent" },
  });
  // The failed call keeps the only slot for much longer than twice the hook's timeout.
  await assert.rejects(documents.replace("failing", { text: "new" }), /down/);
  await documents.replace("page", { text: "new" }, { timeoutMs: 60_000 });
});

async function newDirectory(t: TestContext): Promise<string> {
  const directory = await mkdtemp(path.join(os.tmpdir(), "quorate-documents-"));
  t.after(() => rm(directory, { recursive: true }));
  return directory;
}
