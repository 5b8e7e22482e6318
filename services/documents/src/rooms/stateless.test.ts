/** Stateless messages, with hocuspocus' provider and our client. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { HocuspocusProvider, HocuspocusProviderWebsocket } from "@hocuspocus/provider";
import { Doc } from "@quorate/crdt/document";
import { until } from "@quorate/testkit/wait";
import { WebSocket } from "ws";

import { SharedDocument } from "../client/index.ts";
import type { Hooks } from "../hooks/hooks.ts";
import { openWithYWebsocket, startDocuments } from "../service.fixture.ts";

const authenticate: Hooks["authenticate"] = ({ token }) => {
  return token === "stranger" ? undefined : { user: token, access: "read" };
};

function open(t: TestContext, url: string, token: string, name = "a") {
  const received: string[] = [];
  const websocketProvider = new HocuspocusProviderWebsocket({ url, WebSocketPolyfill: WebSocket });
  const provider = new HocuspocusProvider({ websocketProvider, name, token });
  provider.on("stateless", ({ payload }: { payload: string }) => received.push(payload));
  provider.attach();
  t.after(() => {
    provider.destroy();
    websocketProvider.destroy();
  });
  return { provider, received };
}

test("without a hook, no client's message reaches another client", async (t) => {
  const { url, server } = await startDocuments(t, { hooks: { authenticate } });
  const [ann, bob] = [open(t, url, "ann"), open(t, url, "bob")];
  await until(() => ann.provider.synced && bob.provider.synced);
  ann.provider.sendStateless("forged");
  // A connection's messages are handled in order, so the server has seen the message once Bob has this state.
  ann.provider.setAwarenessField("sent", true);
  await until(() => bob.provider.awareness!.getStates().get(ann.provider.document.clientID)?.["sent"] === true);
  server.broadcast("a", "all");
  await until(() => bob.received.includes("all"));
  assert.deepEqual(bob.received, ["all"]);
});

test("a hook passes a message to the document's other clients, also one sent before the connection", async (t) => {
  const stateless: Hooks["stateless"] = ({ payload }) => ({ toOthers: payload });
  const { url, server } = await startDocuments(t, { hooks: { authenticate, stateless } });
  const errors = t.mock.method(console, "error", () => {});
  const plain = openWithYWebsocket(t, url, "a", { token: "carol" });
  const elsewhere = open(t, url, "dave", "b");
  const received: string[] = [];
  const options = { endpoints: [new URL(url).host], name: "a", token: "bob" };
  const onStateless = (payload: string): void => void received.push(payload);
  const bob = new SharedDocument({ ...options, doc: new Doc({ client: 1 }), onStateless });
  t.after(() => bob.close());
  assert.equal(bob.sendStateless("lost"), false);
  await until(() => bob.status === "open" && plain.provider.synced && elsewhere.provider.synced);

  const stranger = open(t, url, "stranger");
  stranger.provider.sendStateless("forged");
  await new Promise((resolve) => stranger.provider.on("authenticationFailed", resolve));
  const ann = open(t, url, "ann");
  ann.provider.sendStateless("early");
  await until(() => received.length === 1);
  bob.sendStateless("answer");
  await until(() => ann.received.length === 1);
  server.broadcast("a", "all");
  await until(() => received.length === 2 && ann.received.length === 2);
  assert.deepEqual(
    [received, ann.received],
    [
      ["early", "all"],
      ["answer", "all"],
    ],
  );
  assert.deepEqual([elsewhere.received, stranger.received, errors.mock.callCount()], [[], [], 0]);
});

test("a hook decides what the sender and the others get", async (t) => {
  const stateless: Hooks["stateless"] = ({ payload, user, access }) => {
    if (payload === "private") return undefined;
    return payload === "ping" ? { toSender: "pong" } : { toOthers: `${user} ${access} ${payload}` };
  };
  const { url } = await startDocuments(t, { hooks: { authenticate, stateless } });
  const [ann, bob] = [open(t, url, "ann"), open(t, url, "bob")];
  await until(() => ann.provider.synced && bob.provider.synced);
  for (const payload of ["private", "ping", "hello"]) ann.provider.sendStateless(payload);
  await until(() => ann.received.length > 0 && bob.received.length > 0);
  assert.deepEqual([ann.received, bob.received], [["pong"], ["ann read hello"]]);
});
