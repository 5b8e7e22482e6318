/** Tests the updates that real clients send without any edit by their user, and the order of updates. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";
import { WebSocket } from "ws";
import * as Y from "yjs";

import { type Editor, openWithYWebsocket, startDocuments } from "../service.fixture.ts";
import { MESSAGE, SYNC, syncMessage } from "../wire/messages.ts";

const limits = { timeout: 20_000 };

/** Opens a raw WebSocket. Returns a function that sends a sync message and waits until the node has read it. */
async function connect(t: TestContext, url: string) {
  const socket = new WebSocket(url);
  t.after(() => socket.terminate());
  await new Promise((resolve) => socket.once("message", resolve));
  return (type: number, payload: Uint8Array): Promise<unknown> => {
    socket.send(syncMessage(type, payload));
    socket.ping();
    return new Promise((resolve) => socket.once("pong", resolve));
  };
}

/**
 * Fails the test if the node closes the connection permanently. Returns the updates that the client's document makes on
 * its own.
 */
function watch({ doc, provider }: Editor): readonly Uint8Array[] {
  const own: Uint8Array[] = [];
  doc.on("update", (update: Uint8Array, origin: unknown) => origin !== provider && own.push(update));
  provider.once("closed", () => assert.fail("the client was refused"));
  return own;
}

test("a tab with an older schema reads on after it has deleted redundant marks", limits, async (t) => {
  const { url } = await startDocuments(t);
  const ann = openWithYWebsocket(t, url, "a", { schema: "2" });
  const old = openWithYWebsocket(t, url, "a", { schema: "1" });
  const sent = watch(old);
  ann.text.insert(0, "bold word");
  await until(() => old.text.length === 9);
  // Disconnect the writer, which would otherwise delete the redundant format marks first.
  ann.provider.disconnect();
  const send = await connect(t, `${url}/a?schema=2`);
  for (let i = 0; i < 2; i++) {
    const writer = new Y.Doc();
    Y.applyUpdate(writer, Y.encodeStateAsUpdate(ann.doc));
    writer.getText("text").format(0, 4, { bold: true });
    await send(SYNC.update, Y.encodeStateAsUpdate(writer));
  }
  await until(() => sent.length > 0);
  for (const letter of "!?") {
    ann.text.insert(ann.text.length, letter);
    await send(SYNC.update, Y.encodeStateAsUpdate(ann.doc));
    await until(() => old.text.toJSON().endsWith(letter));
  }
  assert.ok(old.provider.wsconnected);
});

test("the clients of a deleted document are emptied and refused, also if it had no content yet", limits, async (t) => {
  const { url, server, documents } = await startDocuments(t);
  const [ann, away, blank] = ["a", "a", "blank"].map((name) => openWithYWebsocket(t, url, name)) as [
    Editor,
    Editor,
    Editor,
  ];
  const ends = [ann, away, blank].map(({ provider, text }) => {
    return new Promise((resolve) =>
      provider.once("closed", ({ code, reason }) => resolve([code, reason, text.toJSON()])),
    );
  });
  ann.text.insert(0, "old");
  await until(() => away.text.length === 3 && blank.provider.synced);
  away.provider.disconnect();
  away.doc.getXmlFragment("default").push([new Y.XmlElement("paragraph")]);
  for (const name of ["a", "blank"]) await server.administration.delete(name, { mayBeMissing: true });
  away.provider.connect();
  for (const end of ends) assert.deepEqual(await end, [4404, "document-deleted", ""]);
  assert.equal(documents.size, 0);
});

test(
  "a read-only client keeps reading after its editor has put a paragraph into an emptied document",
  limits,
  async (t) => {
    const { url, server, documents } = await startDocuments(t, {
      access: (_name, { token }) => Promise.resolve({ type: "granted", canWrite: token === "", untilMs: Infinity }),
    });
    const ann = openWithYWebsocket(t, url, "a");
    const reader = openWithYWebsocket(t, url, "a", { token: "read" });
    watch(reader);
    const warn = t.mock.method(console, "warn", () => {});
    ann.text.insert(0, "old");
    await until(() => reader.text.length === 3);
    await server.administration.replace("a", {});
    await until(() => reader.text.length + ann.text.length === 0);
    // Add an empty paragraph, as Tiptap and Lexical do even when they are not editable.
    reader.doc.getXmlFragment("default").push([new Y.XmlElement("paragraph")]);
    await until(() => warn.mock.callCount() === 1);
    ann.text.insert(0, "new");
    await until(() => reader.text.toJSON() === "new");
    assert.deepEqual(documents.read("a").rootNames(), ["text"]);
  },
);

test("formatting stays if a writer edits before it has repeated a lost update", limits, async (t) => {
  const { url, documents } = await startDocuments(t);
  const [ann, bob] = [openWithYWebsocket(t, url, "a"), openWithYWebsocket(t, url, "a")];
  ann.text.applyDelta([{ insert: "a", attributes: { bold: true } }, { insert: "." }]);
  await until(() => bob.text.length === 2);
  const stored = documents.read("a").stateVector();
  ann.provider.destroy();
  ann.text.insert(1, "b", { bold: true });
  const send = await connect(t, `${url}/a`);
  await send(SYNC.step1, Y.encodeStateVector(ann.doc));
  const deletion = new Promise<Uint8Array>((resolve) => ann.doc.once("update", resolve));
  ann.text.delete(0, 1);
  await send(SYNC.update, await deletion);
  await send(SYNC.step2, Y.encodeStateAsUpdate(ann.doc, stored));
  await until(() => bob.text.toJSON() === "b.");
  assert.deepEqual(bob.text.toDelta(), ann.text.toDelta());
});

test("a client gets no update before the document", limits, async (t) => {
  const { url } = await startDocuments(t);
  const [ann, bob] = [openWithYWebsocket(t, url, "a"), openWithYWebsocket(t, url, "a")];
  const late = new WebSocket(`${url}/a`);
  t.after(() => late.terminate());
  const received: number[] = [];
  late.on("message", ([type, sync]: Buffer) => type === MESSAGE.sync && received.push(sync!));
  await until(() => received.length === 1 && bob.provider.synced);
  ann.text.insert(0, "a");
  await until(() => bob.text.length === 1);
  late.send(syncMessage(SYNC.step1, Uint8Array.of(0)));
  await until(() => received.includes(SYNC.step2));
  ann.text.insert(0, "b");
  await until(() => received.length >= 3);
  assert.deepEqual(received, [SYNC.step1, SYNC.step2, SYNC.update]);
});

test("a later visitor reads a snapshot of Yjs if deleted content is kept", limits, async (t) => {
  const { url, documents } = await startDocuments(t, { documentsKeepDeleted: true });
  const ann = openWithYWebsocket(t, url, "a", {}, new Y.Doc({ gc: false }));
  await until(() => ann.provider.synced);
  ann.text.insert(0, "pay 100, not 900");
  const snapshot = Y.snapshot(ann.doc);
  ann.text.delete(4, 9);
  await until(() => documents.documents.get("a")?.edits === 2);
  documents.close(documents.documents.get("a")!);
  const bob = openWithYWebsocket(t, url, "a", {}, new Y.Doc({ gc: false }));
  await until(() => bob.text.toJSON() === "pay 900");
  const past = Y.createDocFromSnapshot(bob.doc, snapshot);
  assert.equal(past.getText("text").toJSON(), "pay 100, not 900");
});

test("a room of y-websocket has the name that the application gave it", limits, async (t) => {
  const { url, documents } = await startDocuments(t);
  const names = ["50% off", "100%", "100%de luxe ü", "why? because", "why? or not", "a/b c+d 😀"];
  for (const [i, name] of names.entries())
    openWithYWebsocket(t, url, name, i % 2 === 0 ? {} : { schema: "1" }).text.insert(0, "x");
  await until(() => documents.size === names.length);
  assert.deepEqual([...documents.documents.keys()].toSorted(), names.toSorted());
});
