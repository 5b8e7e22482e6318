import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { Doc, SharedText } from "@quorate/crdt/document";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";
import * as Y from "yjs";

import { beforeRenewal, startDocuments } from "../service.fixture.ts";
import { SharedDocument, type SharedDocumentOptions, type DocumentStorage, yjsReplica } from "./index.ts";

const limits = { timeout: 20_000 };

/** An in-memory storage that behaves like the browser's. */
function memory(): DocumentStorage & { readonly updates: Uint8Array[] } {
  const updates: Uint8Array[] = [];
  const load = () => Promise.resolve(updates.length === 0 ? undefined : Y.mergeUpdates(updates));
  const add = (update: Uint8Array) => {
    updates.push(update);
    return Promise.resolve();
  };
  return { updates, open: () => Promise.resolve({ load, add, close: () => {} }) };
}

function endpoint({ url }: { readonly url: string }): string {
  return url.replace("ws:", "http:").replace("/documents", "");
}

function share(
  t: TestContext,
  options: Omit<SharedDocumentOptions, "name"> & { readonly name?: string },
): SharedDocument {
  const shared = new SharedDocument({ name: "notes", ...options });
  atEnd(t, () => shared.close({ timeoutMs: 0 }));
  return shared;
}

test("a copy that is longer than one message is stored as one edit, and its parts take no room", limits, async (t) => {
  const service = await startDocuments(t, { documentsBytes: 10 << 20 });
  const doc = new Doc({ client: 1 });
  const text = doc.root("text", SharedText);
  for (const letter of "abc") text.insert(0, letter.repeat(3 << 20));
  const copy = share(t, { endpoints: [endpoint(service)], doc });
  await until(() => copy.isStored);
  text.insert(0, "later");
  await until(() => copy.isStored);
  assert.equal(Buffer.compare(service.documents.read("notes").encode(), doc.encode()), 0);
  assert.equal(service.documents.documents.get("notes")!.edits, 2);
});

test("the example in the README", limits, async (t) => {
  const endpoints = [endpoint(await startDocuments(t))];
  // region: share
  const doc = new Doc({ client: Math.floor(Math.random() * 2 ** 32) });
  const notes = new SharedDocument({ endpoints, name: "notes", doc });
  doc.root("text", SharedText).insert(0, "Hello");
  // endregion
  atEnd(t, () => notes.close());
  const yjs = new Y.Doc();
  const other = share(t, { endpoints, doc: yjsReplica(Y, yjs) });
  await until(() => yjs.getText("text").toJSON() === "Hello");
  await until(() => notes.isStored && other.status === "open");
  notes.awareness.setLocalState({ name: "Ann" });
  await beforeRenewal(() => other.awareness.getStates().get(doc.client)?.["name"] === "Ann");
});

test("edits made without a node are sent to the one that answers, and acknowledged", limits, async (t) => {
  const dataDir = temporaryDirectory(t);
  const first = await startDocuments(t, {}, dataDir);
  const endpoints = [endpoint(first)];
  const doc = new Doc({ client: 1 });
  const text = doc.root("text", SharedText);
  const notes = share(t, { endpoints, doc });
  text.insert(0, "one ");
  await until(() => notes.isStored);
  await first.stop();
  await until(() => notes.status === "offline");
  text.insert(4, "two");
  assert.ok(!notes.isStored);
  const second = await startDocuments(t, {}, dataDir);
  endpoints[0] = endpoint(second);
  await until(() => notes.isStored && notes.status === "open");
  const stored = second.documents.documents.get("notes")!.open();
  assert.equal(stored.root("text", SharedText).toString(), "one two");
});

test("a stored copy is there before a node answers, and only new updates are added to it", limits, async (t) => {
  const storage = memory();
  const endpoints = [endpoint(await startDocuments(t))];
  const doc = new Doc({ client: 1 });
  const notes = share(t, { endpoints, doc, storage });
  doc.root("text", SharedText).insert(0, "kept");
  await until(() => notes.isStored && storage.updates.length > 0);
  await notes.close();
  const { length } = storage.updates;
  const again = new Doc({ client: 2 });
  const offline = share(t, { endpoints: ["http://127.0.0.1:1"], doc: again, storage });
  await until(() => again.root("text", SharedText).toString() === "kept");
  assert.equal(offline.status, "offline");
  const online = share(t, { endpoints, doc: new Doc({ client: 3 }), storage });
  await until(() => online.status === "open");
  assert.equal(storage.updates.length, length);
});

test("edits that a full cluster has refused are stored when there is room", limits, async (t) => {
  const service = await startDocuments(t, { documentsBytes: 1000 });
  const endpoints = [endpoint(service)];
  const large = new Doc({ client: 1 });
  const other = share(t, { name: "large", endpoints, doc: large });
  large.root("text", SharedText).insert(0, "x".repeat(2000));
  await until(() => other.isStored);
  await other.close();
  const doc = new Doc({ client: 2 });
  const notes = share(t, { endpoints, doc });
  await until(() => notes.status === "open");
  doc.root("text", SharedText).insert(0, "later");
  await until(() => notes.status === "offline");
  assert.ok(!notes.isStored);
  await service.server.administration.delete("large");
  await until(() => notes.isStored);
  assert.equal(service.documents.documents.get("notes")!.edits, 1);
});

test("a storage that fails is reported, and the cluster has the edits", limits, async (t) => {
  const endpoints = [endpoint(await startDocuments(t))];
  const storage = memory();
  const copy = await storage.open("notes");
  const add = () => Promise.reject(new Error("the disk is full"));
  const failing = { open: () => Promise.resolve({ ...copy, add }) };
  const doc = new Doc({ client: 1 });
  const notes = share(t, { endpoints, doc, storage: failing });
  await until(() => notes.status === "open");
  doc.root("text", SharedText).insert(0, "text");
  await until(() => notes.isStored && notes.problem === "the storage has failed: the disk is full");
});

test("a client accepts the same URL as a Yjs provider, and its error explains an unwrapped Y.Doc", async (t) => {
  const { url, documents } = await startDocuments(t);
  const doc = new Y.Doc();
  assert.throws(() => share(t, { endpoints: [url], doc: doc as never }), /yjsReplica/);
  share(t, { endpoints: [url], doc: yjsReplica(Y, doc) });
  doc.getText("text").insert(0, "x");
  await until(() => documents.documents.has("notes"));
});
