/** Unmodified hocuspocus clients. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { HocuspocusProvider, HocuspocusProviderWebsocket } from "@hocuspocus/provider";
import { SharedText } from "@quorate/crdt/document";
import { until } from "@quorate/testkit/wait";
import { SignJWT } from "jose";
import { WebSocket } from "ws";
import * as Y from "yjs";

import { beforeRenewal, openWithYWebsocket, startDocuments } from "../service.fixture.ts";
import { tokenAccess } from "./access.ts";
import { tokenVerifier } from "./tokens.ts";

const limits = { timeout: 20_000 };
const KEY = Buffer.from("a key that only tests have, 32 bytes");

function tokenFor(documents: string, access: "read" | "write" = "write"): Promise<string> {
  return new SignJWT({ documents, access }).setProtectedHeader({ alg: "HS256" }).setExpirationTime("1h").sign(KEY);
}

interface Opening {
  readonly name: string;
  readonly token?: () => Promise<string>;
  readonly sessionAwareness?: boolean;
  readonly document?: Y.Doc;
  readonly socket?: HocuspocusProviderWebsocket;
}

function socketTo(t: TestContext, url: string): HocuspocusProviderWebsocket {
  const socket = new HocuspocusProviderWebsocket({ url, WebSocketPolyfill: WebSocket });
  t.after(() => socket.destroy());
  return socket;
}

function open(t: TestContext, url: string, { socket, ...options }: Opening) {
  const provider = new HocuspocusProvider({ ...options, websocketProvider: socket ?? socketTo(t, url) });
  provider.attach();
  t.after(() => provider.destroy());
  return { provider, text: provider.document.getText("text") };
}

test("hocuspocus and y-websocket clients edit one text, and edits are acknowledged", limits, async (t) => {
  const { url } = await startDocuments(t);
  const ann = open(t, url, { name: "a" });
  const bob = openWithYWebsocket(t, url, "a");
  ann.text.insert(0, "hello");
  assert.ok(ann.provider.hasUnsyncedChanges);
  await until(() => bob.text.toJSON() === "hello" && !ann.provider.hasUnsyncedChanges);
  bob.text.insert(5, "!");
  await until(() => ann.text.toJSON() === "hello!");
  await beforeRenewal(() => ann.provider.awareness?.getStates().size === 2);
  await beforeRenewal(() => bob.provider.awareness.getStates().size === 2);
});

/** Makes 300 edits of 10 kB each before the connection opens, which is more than a node reads or stores at once. */
function editOffline(t: TestContext, url: string) {
  const socket = new HocuspocusProviderWebsocket({ url, WebSocketPolyfill: WebSocket, autoConnect: false });
  t.after(() => socket.destroy());
  const { provider, text } = open(t, url, { name: "a", socket });
  for (let i = 0; i < 300; i++) text.insert(0, "x".repeat(10_000));
  void socket.connect();
  return { socket, provider, text };
}

test("edits without a connection count as unsynced until all are stored", limits, async (t) => {
  const { url, documents } = await startDocuments(t);
  const { provider, text } = editOffline(t, url);
  const stored = await new Promise((resolve) => {
    provider.on("unsyncedChanges", () => {
      if (!provider.hasUnsyncedChanges) resolve(documents.read("a").root("text", SharedText).length);
    });
  });
  assert.equal(stored, text.length);
  text.insert(0, "later");
  await until(() => !provider.hasUnsyncedChanges);
});

test("edits without a connection count as unsynced if they have no room", limits, async (t) => {
  const { url, documents } = await startDocuments(t, { documentsBytes: 1 });
  openWithYWebsocket(t, url, "b").text.insert(0, "fills the storage");
  await until(() => documents.size === 1);
  const { socket, provider } = editOffline(t, url);
  await new Promise((resolve) => socket.on("close", resolve));
  assert.equal(documents.size, 1);
  assert.ok(provider.hasUnsyncedChanges);
});

test("several copies of a document on one connection are all synced", limits, async (t) => {
  const { url } = await startDocuments(t);
  const socket = socketTo(t, url);
  const first = open(t, url, { name: "a", sessionAwareness: true, socket });
  const second = open(t, url, { name: "a", sessionAwareness: true, socket });
  await until(() => first.provider.synced && second.provider.synced);
  first.text.insert(0, "both");
  await until(() => second.text.toJSON() === "both");
});

test("a client that sends a good token after a bad one gets the document, and its edits arrive", limits, async (t) => {
  const { url } = await startDocuments(t, { access: tokenAccess(tokenVerifier({ key: KEY })) });
  const token = await tokenFor("*");
  const bob = openWithYWebsocket(t, url, "a", { token });
  bob.text.insert(0, "there before");
  let own = "nonsense";
  const ann = open(t, url, { name: "a", token: () => Promise.resolve(own) });
  const isRefused = new Promise((resolve) => ann.provider.on("authenticationFailed", resolve));
  ann.text.insert(0, "offline ");
  await isRefused;
  own = token;
  await ann.provider.sendToken();
  await until(() => ann.provider.synced && ann.text.length === 20 && bob.text.length === 20);
  assert.equal(ann.text.toJSON(), bob.text.toJSON());
});

test(
  "a client that renews its token keeps its session, and the edits that wait for the next write",
  limits,
  async (t) => {
    const { url } = await startDocuments(t, { access: tokenAccess(tokenVerifier({ key: KEY })) });
    const bob = openWithYWebsocket(t, url, "a", { token: await tokenFor("a") });
    let access: "read" | "write" = "read";
    const ann = open(t, url, { name: "a", token: () => tokenFor("a", access) });
    await until(() => ann.provider.synced && bob.provider.synced);
    const seen = (): boolean => bob.provider.awareness.getStates().has(ann.provider.document.clientID);
    await beforeRenewal(seen);
    let wasGone = false;
    bob.provider.awareness.on("change", () => (wasGone ||= !seen()));
    access = "write";
    for (let i = 0; i < 20; i++) {
      bob.text.insert(0, "x");
      const renewed = new Promise((resolve) => ann.provider.on("authenticated", resolve));
      await ann.provider.sendToken();
      await renewed;
    }
    await until(() => ann.text.length === 20);
    // The new token allows writing.
    ann.text.insert(0, "y");
    await until(() => bob.text.length === 21);
    assert.ok(!wasGone);
  },
);

test("a client neither writes nor reads after its renewed token was refused", limits, async (t) => {
  const { url } = await startDocuments(t, { access: tokenAccess(tokenVerifier({ key: KEY })) });
  const good = await tokenFor("a");
  let token = good;
  const both = { name: "a", sessionAwareness: true, socket: socketTo(t, url) };
  const ann = open(t, url, { ...both, token: () => Promise.resolve(token) });
  // Use the same connection, so that the messages of both providers stay in order.
  const bob = open(t, url, { ...both, token: () => Promise.resolve(good) });
  const cid = openWithYWebsocket(t, url, "a", { token });
  await until(() => ann.provider.synced && bob.provider.synced);
  token = "nonsense";
  await ann.provider.sendToken();
  ann.text.insert(0, "a");
  bob.text.insert(0, "b");
  await until(() => cid.text.toJSON().includes("b"));
  cid.text.insert(0, "c");
  await until(() => bob.text.toJSON().includes("c"));
  assert.deepEqual([ann.text.toJSON(), cid.text.toJSON()], ["a", "cb"]);
  assert.ok(ann.provider.hasUnsyncedChanges);
  token = good;
  await ann.provider.sendToken();
  await until(() => ann.text.length === 3 && cid.text.length === 3);
});

test("a client neither writes nor reads from the moment at which its token expires", limits, async (t) => {
  const lasting = { type: "granted" as const, canWrite: true, untilMs: Infinity };
  const expiring = { ...lasting, untilMs: Date.now() + 3_600_000 };
  const { url, documents, node } = await startDocuments(t, {
    access: (_name, { token }) => Promise.resolve(token === "" ? expiring : lasting),
  });
  const [writer, reader] = [openWithYWebsocket(t, url, "a"), openWithYWebsocket(t, url, "b")];
  const other = openWithYWebsocket(t, url, "b", { token: "lasting" });
  await until(() => [writer, reader, other].every(({ provider }) => provider.synced));
  t.mock.method(node.clock, "wallMs", () => expiring.untilMs);
  writer.text.insert(0, "late");
  other.text.insert(0, "secret");
  await until(() => !writer.provider.wsconnected && !reader.provider.wsconnected);
  await until(() => documents.documents.has("b"));
  assert.deepEqual([documents.documents.has("a"), reader.text.toJSON()], [false, ""]);
});

test(
  "a picture that is longer than an entry of the log is stored once, and so is what follows it",
  limits,
  async (t) => {
    const { url, documents } = await startDocuments(t);
    const [ann, bob] = [open(t, url, { name: "a" }), openWithYWebsocket(t, url, "a")];
    await until(() => ann.provider.synced && bob.provider.synced);
    const picture = Buffer.alloc(9 << 20, "picture");
    ann.provider.document.getMap("pictures").set("ann", new Uint8Array(picture));
    ann.text.insert(0, "a");
    bob.doc.getMap("pictures").set("bob", new Uint8Array(picture));
    bob.text.insert(0, "b");
    await until(() => ann.text.length + bob.text.length === 4 && !ann.provider.hasUnsyncedChanges);
    assert.ok(picture.equals(bob.doc.getMap<Uint8Array>("pictures").get("ann")!));
    assert.equal(documents.documents.get("a")!.edits, 4);
  },
);

test("a restore keeps what a client without a connection adds to another paragraph", limits, async (t) => {
  const { url, documents, server } = await startDocuments(t);
  const [ann, bob] = [open(t, url, { name: "a" }), openWithYWebsocket(t, url, "a")];
  const [atAnn, atBob] = [ann.provider.document.getXmlFragment("x"), bob.doc.getXmlFragment("x")];
  const textOf = (root: Y.XmlFragment, at: number) => (root.get(at) as Y.XmlElement).get(0) as Y.XmlText;
  for (const words of ["one", "two"]) {
    const paragraph = new Y.XmlElement("p");
    paragraph.insert(0, [new Y.XmlText(words)]);
    atAnn.push([paragraph]);
  }
  await until(() => atBob.length === 2);
  await server.administration.keep("a", "first");
  textOf(atAnn, 1).applyDelta([{ delete: 2 }, { insert: "n" }]);
  await until(() => atBob.toJSON().includes("no"));
  bob.provider.disconnect();
  textOf(atBob, 0).insert(3, " more");
  await server.administration.restore("a", documents.documents.get("a")!.versions.at(-1)!.timeMs);
  bob.provider.connect();
  await until(() => atBob.toJSON().includes("two") && atAnn.toJSON() === atBob.toJSON());
  assert.equal(atAnn.toJSON(), "<p>one more</p><p>two</p>");
});

test("a client that may only read learns that its edits are not stored", limits, async (t) => {
  const { url, documents } = await startDocuments(t, { access: tokenAccess(tokenVerifier({ key: KEY })) });
  const bob = openWithYWebsocket(t, url, "a", { token: await tokenFor("a") });
  bob.text.insert(0, "text");
  await until(() => documents.documents.get("a")?.edits === 1);
  const ann = open(t, url, { name: "a", token: () => tokenFor("a", "read") });
  await until(() => ann.text.toJSON() === "text" && !ann.provider.hasUnsyncedChanges);
  ann.text.insert(0, "more ");
  bob.text.insert(4, ".");
  await until(() => ann.text.toJSON() === "more text.");
  assert.equal(bob.text.toJSON(), "text.");
  assert.ok(ann.provider.hasUnsyncedChanges);
});

test(
  "an edit that cannot be stored is refused once, and other documents of the connection go on",
  limits,
  async (t) => {
    const { url, documents } = await startDocuments(t, { documentsBytes: 8 << 20 });
    const socket = socketTo(t, url);
    const ann = open(t, url, { name: "a", socket });
    const other = open(t, url, { name: "b", socket });
    await until(() => ann.provider.synced && other.provider.synced);
    let isClosed = false;
    socket.on("close", () => (isClosed = true));
    const refused = new Promise<{ reason: string }>((resolve) => {
      ann.provider.on("authenticationFailed", resolve);
    });
    ann.text.insert(0, "x".repeat(9 << 20));
    assert.match((await refused).reason, /too large/);
    other.text.insert(0, "text");
    await until(() => !other.provider.hasUnsyncedChanges);
    assert.ok(ann.provider.hasUnsyncedChanges);
    assert.ok(!documents.documents.has("a") && !isClosed);
  },
);
