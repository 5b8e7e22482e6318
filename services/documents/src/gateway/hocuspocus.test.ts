/** Unmodified hocuspocus clients. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { HocuspocusProvider, HocuspocusProviderWebsocket } from "@hocuspocus/provider";
import { SharedText } from "@quorate/crdt/document";
import { SignJWT } from "jose";
import { WebSocket } from "ws";
import type * as Y from "yjs";

import { tokenAccess } from "./access.ts";
import { openWithYWebsocket, startService, until } from "../service.fixture.ts";

const limits = { timeout: 20_000 };
const KEY = Buffer.from("a key that only tests have, 32 bytes");

function tokenFor(documents: string, access: "read" | "write" = "write"): Promise<string> {
  return new SignJWT({ documents, access })
    .setProtectedHeader({ alg: "HS256" })
    .setExpirationTime("1h")
    .sign(KEY);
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
  const provider = new HocuspocusProvider({
    ...options,
    websocketProvider: socket ?? socketTo(t, url),
  });
  provider.attach();
  t.after(() => provider.destroy());
  return { provider, text: provider.document.getText("text") };
}

test(
  "hocuspocus and y-websocket clients edit one text, and edits are acknowledged",
  limits,
  async (t) => {
    const { url } = await startService(t);
    const ann = open(t, url, { name: "a" });
    const bob = openWithYWebsocket(t, url, "a");
    ann.text.insert(0, "hello");
    assert.ok(ann.provider.hasUnsyncedChanges);
    await until(() => bob.text.toJSON() === "hello" && !ann.provider.hasUnsyncedChanges);
    bob.text.insert(5, "!");
    await until(() => ann.text.toJSON() === "hello!");
    await until(() => ann.provider.awareness?.getStates().size === 2);
    await until(() => bob.provider.awareness.getStates().size === 2);
  },
);

/** Makes 300 edits of 10 kB before the connection is open: more than a node reads or stores at once. */
function editOffline(t: TestContext, url: string) {
  const socket = new HocuspocusProviderWebsocket({
    url,
    WebSocketPolyfill: WebSocket,
    autoConnect: false,
  });
  t.after(() => socket.destroy());
  const { provider, text } = open(t, url, { name: "a", socket });
  for (let i = 0; i < 300; i++) text.insert(0, "x".repeat(10_000));
  void socket.connect();
  return { socket, provider, text };
}

test("edits without a connection count as unsynced until all are stored", limits, async (t) => {
  const { url, documents } = await startService(t);
  const { provider, text } = editOffline(t, url);
  const stored = await new Promise((resolve) => {
    provider.on("unsyncedChanges", () => {
      if (!provider.hasUnsyncedChanges)
        resolve(documents.read("a").root("text", SharedText).length);
    });
  });
  assert.equal(stored, text.length);
  text.insert(0, "later");
  await until(() => !provider.hasUnsyncedChanges);
});

test("edits without a connection count as unsynced if only some have room", limits, async (t) => {
  const { url, documents } = await startService(t, { quotaBytes: 1 });
  const { socket, provider } = editOffline(t, url);
  await new Promise((resolve) => socket.on("close", resolve));
  assert.equal(documents.size, 1);
  assert.ok(provider.hasUnsyncedChanges);
});

test("several copies of a document on one connection are all synced", limits, async (t) => {
  const { url } = await startService(t);
  const socket = socketTo(t, url);
  const first = open(t, url, { name: "a", sessionAwareness: true, socket });
  const second = open(t, url, { name: "a", sessionAwareness: true, socket });
  await until(() => first.provider.synced && second.provider.synced);
  first.text.insert(0, "both");
  await until(() => second.text.toJSON() === "both");
});

test(
  "a client that sends a good token after a bad one gets the document, and its edits arrive",
  limits,
  async (t) => {
    const { url } = await startService(t, { access: tokenAccess(KEY) });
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
  },
);

test(
  "a client that renews its token keeps its session, and the edits that wait for the next write",
  limits,
  async (t) => {
    const { url } = await startService(t, { access: tokenAccess(KEY) });
    const bob = openWithYWebsocket(t, url, "a", { token: await tokenFor("a") });
    let access: "read" | "write" = "read";
    const ann = open(t, url, { name: "a", token: () => tokenFor("a", access) });
    await until(() => ann.provider.synced && bob.provider.synced);
    const seen = (): boolean =>
      bob.provider.awareness.getStates().has(ann.provider.document.clientID);
    await until(seen);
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

test("a client that may only read learns that its edits are not stored", limits, async (t) => {
  const { url, documents } = await startService(t, { access: tokenAccess(KEY) });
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
    const { url, documents } = await startService(t);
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
