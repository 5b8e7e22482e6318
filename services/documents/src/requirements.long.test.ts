/** Tests behaviour that real Yjs clients need and that other servers lack. See docs/guides/documents.md. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { type Doc, SharedText } from "@quorate/crdt/document";
import { encode, uint } from "@quorate/kernel";
import { until } from "@quorate/testkit/wait";
import { SignJWT } from "jose";
import { WebSocket } from "ws";
import * as Y from "yjs";

import { tokenAccess } from "./gateway/access.ts";
import { tokenVerifier } from "./gateway/tokens.ts";
import { beforeRenewal, type Editor, openWithYWebsocket, startDocuments } from "./service.fixture.ts";
import { CLOSE } from "./wire/channel.ts";
import { addressOf, MESSAGE, SYNC, syncMessage } from "./wire/messages.ts";

const limits = { timeout: 20_000 };

function sees(viewer: Editor, other: Editor): boolean {
  return viewer.provider.awareness.getStates().has(other.doc.clientID);
}

/** Opens a raw WebSocket, without a provider library. */
async function connect(t: TestContext, url: string): Promise<WebSocket> {
  const socket = new WebSocket(url);
  t.after(() => socket.terminate());
  await new Promise((resolve) => socket.once("open", resolve));
  return socket;
}

test("after a short break all users see each other at once", limits, async (t) => {
  const { url } = await startDocuments(t);
  const editors = ["ann", "bob", "cid"].map((name) => {
    const editor = openWithYWebsocket(t, url, "a");
    editor.provider.awareness.setLocalState({ name });
    return editor;
  });
  const all = (): boolean => editors.every((one) => editors.every((other) => sees(one, other)));
  await beforeRenewal(all);
  const [ann, bob] = editors as [Editor, Editor];
  // Close the socket without telling the other clients, as when a network fails.
  ann.provider.ws!.close();
  await beforeRenewal(() => !sees(bob, ann));
  const before = performance.now();
  await beforeRenewal(all);
  // With other servers, this takes until the clients renew their states, which is up to 15 s.
  assert.ok(performance.now() - before < 10_000);
});

test("a user without a state is visible", limits, async (t) => {
  const { url } = await startDocuments(t);
  const ann = openWithYWebsocket(t, url, "a");
  const bob = openWithYWebsocket(t, url, "a");
  await beforeRenewal(() => sees(ann, bob) && sees(bob, ann));
});

test("awareness updates are sent to their sender, too: a client alone stays connected", limits, async (t) => {
  const { url } = await startDocuments(t);
  const ann = openWithYWebsocket(t, url, "a");
  await until(() => ann.provider.synced);
  const received: number[] = [];
  ann.provider.ws!.addEventListener("message", ({ data }) => {
    received.push(new Uint8Array(data as ArrayBuffer)[0]!);
  });
  ann.provider.awareness.setLocalState({ x: 1 });
  await beforeRenewal(() => received.includes(MESSAGE.awareness));
});

test("edits that two tabs have exchanged without the server arrive as soon as one of them edits", limits, async (t) => {
  const { url } = await startDocuments(t);
  const bob = openWithYWebsocket(t, url, "a");
  const second = openWithYWebsocket(t, url, "a");
  await until(() => bob.provider.synced && second.provider.synced);
  const first = new Y.Doc();
  first.getText("text").insert(0, "from the first tab, ");
  // Apply the edit as if it came from another tab through a BroadcastChannel. y-websocket does not forward such
  // edits.
  Y.applyUpdate(second.doc, Y.encodeStateAsUpdate(first), second.provider);
  second.text.insert(second.text.length, "from the second tab");
  await until(() => bob.text.toJSON() === "from the first tab, from the second tab");
});

test("a client that is refused does not try again", limits, async (t) => {
  const key = Buffer.alloc(32, 7);
  const { url } = await startDocuments(t, { access: tokenAccess(tokenVerifier({ key })) });
  const token = await new SignJWT({ documents: "mine", access: "write" })
    .setProtectedHeader({ alg: "HS256" })
    .sign(key);
  const ann = openWithYWebsocket(t, url, "a", { token });
  const closed = await new Promise<{ code: number; reason: string }>((resolve) => {
    ann.provider.once("closed", resolve);
  });
  assert.deepEqual(closed, { code: CLOSE.unauthorized, reason: "the token is for other documents" });
});

test("a node that stops sends its clients to another one", limits, async (t) => {
  const { url, stop } = await startDocuments(t);
  const socket = await connect(t, `${url}/a`);
  const closed = new Promise((resolve) => socket.once("close", resolve));
  await stop();
  assert.equal(await closed, CLOSE.restart);
});

test("an update that cannot be applied ends the connection", limits, async (t) => {
  const { url, documents } = await startDocuments(t);
  const socket = await connect(t, `${url}/a`);
  const closed = new Promise((resolve) => socket.once("close", resolve));
  socket.send(syncMessage(SYNC.update, Uint8Array.of(1, 1, 1, 0, 99)));
  assert.equal(await closed, CLOSE.malformed);
  assert.equal(documents.documents.size, 0);
});

test("a client with an edit that is too large is told so, and does not repeat it", limits, async (t) => {
  const { url } = await startDocuments(t, { documentsBytes: 16 << 20 });
  const ann = openWithYWebsocket(t, url, "a");
  await until(() => ann.provider.synced);
  const closed = new Promise<{ code: number; reason: string }>((resolve) => {
    ann.provider.once("closed", resolve);
  });
  ann.text.insert(0, "x".repeat(17 << 20));
  const { code, reason } = await closed;
  assert.equal(code, CLOSE.malformed);
  assert.match(reason, /too large/);
});

test("a full node refuses edits, and their clients connect again after a pause", limits, async (t) => {
  const { url, documents } = await startDocuments(t, { documentsBytes: 1000 });
  const ann = openWithYWebsocket(t, url, "a");
  await until(() => ann.provider.synced);
  ann.text.insert(0, "x".repeat(2000));
  await until(() => documents.documents.get("a")?.edits === 1);
  const closed = new Promise<number | undefined>((resolve) => {
    ann.provider.once("connection-close", (event) => resolve(event?.code));
  });
  const before = performance.now();
  ann.text.insert(0, "y");
  assert.equal(await closed, CLOSE.tryLater);
  // The delay must come from the server, because y-websocket by itself reconnects after only 0.2 s.
  assert.ok(performance.now() - before > 2500);
  await until(() => ann.provider.wsconnected);
  assert.equal(documents.documents.get("a")!.edits, 1);
});

test("a client with an awareness state that is too long can edit", limits, async (t) => {
  const { url } = await startDocuments(t);
  const ann = openWithYWebsocket(t, url, "a");
  const bob = openWithYWebsocket(t, url, "a");
  await until(() => ann.provider.synced && bob.provider.synced);
  let isClosed = false;
  ann.provider.once("connection-close", () => (isClosed = true));
  ann.provider.awareness.setLocalStateField("user", { avatar: "x".repeat(100_000) });
  ann.text.insert(0, "text");
  await until(() => bob.text.toJSON() === "text");
  assert.ok(!isClosed);
});

test("a client without a token is disconnected if it addresses too many documents", limits, async (t) => {
  const { url } = await startDocuments(t, { access: tokenAccess(tokenVerifier({ key: Buffer.alloc(32, 7) })) });
  const socket = await connect(t, url);
  const closed = new Promise((resolve) => socket.once("close", resolve));
  for (let i = 0; i <= 2000; i++) {
    socket.send(Buffer.concat([addressOf(`${i}`.padEnd(1000)), syncMessage(SYNC.step1, Buffer.of(0))]));
  }
  assert.equal(await closed, CLOSE.malformed);
});

test("messages that are never completed cannot fill the memory", limits, async (t) => {
  const { url } = await startDocuments(t, { partialBytes: 1 << 20 });
  const ann = openWithYWebsocket(t, url, "a");
  const bob = openWithYWebsocket(t, url, "a");
  const socket = await connect(t, `${url}/a`);
  const closed = new Promise((resolve) => socket.once("close", resolve));
  const part = new Uint8Array(100_000);
  for (let i = 0; i < 6; i++) socket.send(part, { fin: false });
  await closed;
  // The memory has been freed, so this message of 400,000 bytes fits.
  ann.text.insert(0, "x".repeat(400_000));
  await until(() => bob.text.length === 400_000);
});

test("long messages of a client that may only read are refused without decoding them", limits, async (t) => {
  const key = Buffer.alloc(32, 7);
  const { url } = await startDocuments(t, { access: tokenAccess(tokenVerifier({ key })) });
  const token = await new SignJWT({ documents: "a", access: "read" }).setProtectedHeader({ alg: "HS256" }).sign(key);
  const socket = await connect(t, `${url}/a?token=${token}`);
  const closed = new Promise((resolve) => socket.once("close", resolve));
  let isDenied = false;
  socket.on("message", ([type]: Buffer) => (isDenied ||= type === MESSAGE.auth));
  // Send bytes that are not a valid update.
  socket.send(syncMessage(SYNC.update, new Uint8Array(9 << 20).fill(1)));
  await until(() => isDenied);
  const clients = 3 << 20;
  const vector = Buffer.concat([encode(uint, clients), new Uint8Array(2 * clients)]);
  socket.send(syncMessage(SYNC.step1, vector));
  assert.equal(await closed, CLOSE.malformed);
});

test("text of Yjs 14 is stored and passed on", limits, async (t) => {
  const { url } = await startDocuments(t);
  const bob = openWithYWebsocket(t, url, "a");
  const socket = await connect(t, `${url}/a`);
  const update = "01020100070101700309706172616772617068040001000568656c6c6f00";
  socket.send(syncMessage(SYNC.update, Buffer.from(update, "hex")));
  const shown = (): string => bob.doc.getXmlFragment("p").toJSON();
  await until(() => shown() === "<paragraph>hello</paragraph>");
});

test("the server writes nothing of its own into a document", limits, async (t) => {
  const { url, documents } = await startDocuments(t);
  const ann = openWithYWebsocket(t, url, "a");
  const bob = openWithYWebsocket(t, url, "a");
  ann.text.insert(0, "some text");
  await until(() => bob.text.length === 9);
  ann.text.format(0, 6, { bold: true });
  bob.text.format(3, 6, { bold: true });
  await until(() => documents.documents.get("a")!.edits >= 3);
  const state = documents.documents.get("a")!.open().stateVector();
  const writers = new Set(Y.decodeStateVector(state).keys());
  assert.deepEqual(writers, new Set([ann.doc.clientID, bob.doc.clientID]));
});

test("a document is stored when it has changed, not when it is opened", limits, async (t) => {
  const { url, documents } = await startDocuments(t);
  const ann = openWithYWebsocket(t, url, "a");
  await until(() => ann.provider.synced);
  ann.text.insert(0, "one");
  ann.text.delete(0, 1);
  await until(() => documents.documents.get("a")?.edits === 2);
  const again = openWithYWebsocket(t, url, "a", {}, ann.doc);
  await until(() => again.provider.synced);
  again.text.insert(0, "t");
  await until(() => documents.documents.get("a")!.edits >= 3);
  // Both providers send this edit.
  assert.ok(documents.documents.get("a")!.edits <= 4);
});

test("a client that may only read can have a copy of the document, waiting edits included", limits, async (t) => {
  const key = Buffer.alloc(32, 7);
  const { url, documents } = await startDocuments(t, { access: tokenAccess(tokenVerifier({ key })) });
  const tokenFor = (access: string): Promise<string> =>
    new SignJWT({ documents: "a", access }).setProtectedHeader({ alg: "HS256" }).sign(key);
  const writer = new Y.Doc();
  const updates: Uint8Array[] = [];
  writer.on("update", (update: Uint8Array) => updates.push(update));
  for (const word of ["one ", "two ", "three "]) writer.getText("text").insert(0, word);
  const socket = await connect(t, `${url}/a?token=${await tokenFor("write")}`);
  socket.send(syncMessage(SYNC.update, updates[0]!));
  // Send the third update, which has to wait for the second.
  socket.send(syncMessage(SYNC.update, updates[2]!));
  await until(() => documents.documents.get("a")?.edits === 2);
  const ann = openWithYWebsocket(t, url, "a", { token: await tokenFor("read") });
  ann.provider.once("closed", () => assert.fail("the reader was refused"));
  await until(() => ann.provider.synced);
  // Send the whole document back, as a client does after loading it from the browser's storage.
  ann.provider.ws!.send(syncMessage(SYNC.update, Y.encodeStateAsUpdate(ann.doc)));
  socket.send(syncMessage(SYNC.update, updates[1]!));
  await until(() => ann.text.toJSON() === "three two one ");
  assert.equal(documents.documents.get("a")!.edits, 3);
});

test("a client that sends too much is read more slowly, and loses nothing", limits, async (t) => {
  const { url, documents } = await startDocuments(t, { documentsRate: 100 });
  const ann = openWithYWebsocket(t, url, "a");
  await until(() => ann.provider.synced);
  const before = performance.now();
  // Each edit counts as two messages towards the rate limit, which allows a burst of 1000. Send more than that, because
  // the node may read the last edits in one chunk.
  for (let i = 0; i < 600; i++) ann.text.insert(0, "x".repeat(5000));
  const stored = (): Doc | undefined => documents.documents.get("a")?.open();
  await until(() => stored()?.root("text", SharedText).length === ann.text.length);
  assert.ok(performance.now() - before > 500);
});

test("a client that asks for a whole document again and again is read more slowly", limits, async (t) => {
  const { url } = await startDocuments(t, { documentsRate: 100 });
  const ann = openWithYWebsocket(t, url, "a");
  ann.text.insert(0, "x".repeat(1 << 20));
  const bob = openWithYWebsocket(t, url, "a");
  await until(() => bob.text.length === 1 << 20);
  const socket = await connect(t, `${url}/a`);
  let answers = 0;
  socket.on("message", (message: Buffer) => {
    if (message[0] === MESSAGE.sync && message[1] === SYNC.step2) answers++;
  });
  const before = performance.now();
  // Each request counts as 17 messages towards the rate limit, which allows a burst of 1000. Send more than that,
  // because the node may read the last requests in one chunk.
  for (let i = 0; i < 80; i++) {
    socket.send(syncMessage(SYNC.step1, Buffer.of(0)));
    await until(() => answers === i + 1);
  }
  assert.ok(performance.now() - before > 500);
});

test("an editor with an older schema cannot delete what it does not know", limits, async (t) => {
  const { url } = await startDocuments(t);
  const ann = openWithYWebsocket(t, url, "a", { schema: "2" });
  ann.text.insert(0, "text");
  const old = openWithYWebsocket(t, url, "a", { schema: "1" });
  await until(() => old.text.toJSON() === "text");
  const closed = new Promise<{ code: number }>((resolve) => old.provider.once("closed", resolve));
  old.text.delete(0, 4);
  assert.equal((await closed).code, CLOSE.forbidden);
  ann.text.insert(4, ".");
  assert.equal(ann.text.toJSON(), "text.");
});
