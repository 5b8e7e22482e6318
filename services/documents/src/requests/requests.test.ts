/** Tests plain HTTP requests for documents, both through `DocumentClient` and directly. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";
import * as Y from "yjs";

import { DocumentClient, DocumentContent } from "../client/index.ts";
import type { Hooks } from "../hooks/hooks.ts";
import { openWithYWebsocket, startDocuments } from "../service.fixture.ts";

const authenticate: Hooks["authenticate"] = ({ token, cookies: { user = token } }) => {
  return user === "" ? undefined : { user, access: user === "guest" ? "read" : "write" };
};

async function start(t: TestContext, hooks: Hooks = {}) {
  const service = await startDocuments(t, { hooks: { authenticate, ...hooks } });
  const http = service.url.replace("ws:", "http:");
  // No process listens at the first address.
  const endpoints = ["127.0.0.1:1", new URL(http).origin];
  return { ...service, http, as: (token: string) => new DocumentClient({ endpoints, token }) };
}

/** Appends to a local document's text, and returns an update with only that edit. */
function typed(doc: Y.Doc, letters: string): Uint8Array {
  const before = Y.encodeStateVector(doc);
  doc.getText("text").insert(doc.getText("text").length, letters);
  return Y.encodeStateAsUpdate(doc, before);
}

test("an applied update reaches editors, and is read in each form and version", async (t) => {
  const { as, url, server } = await start(t);
  const [ann, bob, doc, name] = [as("ann"), as("bob"), new Y.Doc(), "a/50% off?"];
  assert.deepEqual([await ann.text(name), await ann.versions(name)], [undefined, undefined]);
  const editor = openWithYWebsocket(t, url, encodeURIComponent(name), { token: "guest" });
  const [first, second] = [typed(doc, "one"), typed(doc, " two")];
  assert.deepEqual(await bob.apply(name, second), { isWaiting: true });
  assert.deepEqual(await ann.apply(name, first), { isWaiting: false });
  await until(() => editor.text.length > 0);
  await server.administration.keep(name, "draft");
  await new DocumentContent(server.trusted("carol")).apply(name, typed(doc, " three"));
  await server.administration.keep(name, "final");

  const versions = (await bob.versions(name))!;
  assert.deepEqual(
    versions.flatMap(({ authors }) => authors),
    ["bob", "ann", "carol"],
  );
  const version = versions.find(({ label }) => label === "draft")!.timeMs;
  assert.equal(await bob.text(name, { version }), "one two");
  assert.equal(await bob.text(name, { version: 1 }), undefined);
  assert.equal(await bob.text(name, { root: "other" }), "");
  const copy = new Y.Doc();
  Y.applyUpdate(copy, (await bob.read(name))!);
  assert.equal(copy.getText("text").toJSON(), "one two three");
  assert.deepEqual(await bob.json(name), { text: "one two three" });
});

test("a request loads a new document, so that an update does not replace its first content", async (t) => {
  const { as, server } = await start(t, { load: () => typed(new Y.Doc(), "x") });
  await as("ann").apply("a", typed(new Y.Doc(), "x"));
  assert.deepEqual([await as("ann").text("a"), await new DocumentContent(server.trusted()).text("b")], ["xx", "x"]);
});

test("the rules for WebSocket clients apply: users, readers, schemas and pages", async (t) => {
  const { as, http } = await start(t);
  const doc = new Y.Doc();
  await as("ann").apply("a", typed(doc, "one"), { schema: 2 });
  const later = typed(doc, " two");
  await assert.rejects(as("").text("a"), { code: "refused", message: /denied access/ });
  await assert.rejects(as("guest").apply("a", later, { schema: 2 }), { message: /only read/ });
  await assert.rejects(as("ann").apply("a", later), { code: "refused", message: /schema 2/ });
  assert.equal(await as("guest").text("a"), "one");

  const from = (origin: string, method = "GET") =>
    fetch(`${http}/a?as=text`, { method, headers: { origin, cookie: "user=ann" } });
  assert.equal((await from("https://other.example")).status, 403);
  const own = await from("http://localhost:5173");
  assert.equal(await own.text(), "one");
  assert.equal(own.headers.get("access-control-allow-origin"), "http://localhost:5173");
  const { headers } = await from("http://localhost:5173", "OPTIONS");
  assert.match(headers.get("access-control-allow-methods")!, /PATCH/);
});

test("a wrong request is explained, and changes nothing", async (t) => {
  const { http, documents } = await start(t);
  const cases: readonly (readonly [string, RequestInit, number, RegExp])[] = [
    ["a?as=html", {}, 400, /must be update, json/],
    ["a?as=constructor", {}, 400, /must be update, json/],
    ["a?as=json&root=r", {}, 400, /needs as=text/],
    ["a?version=today", {}, 400, /whole number/],
    ["%00", {}, 400, /control characters/],
    ["a", { method: "POST" }, 405, /PATCH applies/],
    ["a", { method: "PATCH", body: "plain text" }, 400, /error/],
    ["a", { method: "PATCH" }, 400, /error/],
  ];
  for (const [end, init, status, reason] of cases) {
    const response = await fetch(`${http}/${end}`, { ...init, headers: { cookie: "user=ann" } });
    assert.equal(response.status, status, end);
    assert.match(await response.text(), reason);
  }
  assert.equal(documents.size, 0);
});

test("a client accepts the same URL as a Yjs provider, and refuses a name that is not a string", async (t) => {
  const { as, url } = await start(t);
  const client = new DocumentClient({ endpoints: [url], token: "ann" });
  await client.apply("a", typed(new Y.Doc(), "x"));
  assert.equal(await as("ann").text("a"), "x");
  await assert.rejects(client.apply(undefined as never, typed(new Y.Doc(), "x")), TypeError);
});

test("a request that waits for a hook ends when the node stops", async (t) => {
  let isCalled = false;
  const { server, stop } = await start(t, { load: () => new Promise(() => (isCalled = true)) });
  const reading = new DocumentContent(server.trusted()).text("a");
  const rejected = assert.rejects(reading, { code: "unavailable", message: /stopping/ });
  await until(() => isCalled);
  await Promise.all([stop(), rejected]);
});

test("a reader gets neither the list of versions nor the text that only a version has", async (t) => {
  const { as, server } = await start(t);
  const [ann, guest, own] = [as("ann"), as("guest"), new DocumentContent(server.trusted())];
  await own.write("a", { text: "public secret" });
  await server.administration.keep("a", "draft");
  await own.write("a", { text: "public" });
  const version = (await ann.versions("a"))![0]!.timeMs;
  const refused = { code: "refused", message: /versions need write access/ };
  await assert.rejects(guest.versions("a"), refused);
  for (const form of ["text", "json", "read"] as const) await assert.rejects(guest[form]("a", { version }), refused);
  assert.deepEqual([await guest.text("a"), await ann.text("a", { version })], ["public", "public secret"]);
});

test("a reader is not sent the deleted text that a writer's update still has", async (t) => {
  const { as, url } = await start(t);
  // An undo manager keeps deleted text in an editor's updates, as `gc: false` does.
  const [ann, doc, stale] = [as("ann"), new Y.Doc({ gc: false }), new Y.Doc()];
  Y.applyUpdate(stale, typed(doc, "old secret"));
  doc.getText("text").delete(3, 7);
  await ann.apply("a", Y.encodeStateAsUpdate(doc));
  const { provider, text } = openWithYWebsocket(t, url, "a", { token: "guest" });
  await until(() => provider.synced);
  let received = "";
  provider.ws!.addEventListener("message", ({ data }) => (received += Buffer.from(data as ArrayBuffer).toString()));

  // A browser that has missed the deletion sends its whole copy.
  typed(stale, "!");
  await ann.apply("a", Y.encodeStateAsUpdate(stale));
  await until(() => text.toJSON() === "old!");
  // Another has typed and deleted while it was offline.
  const before = Y.encodeStateVector(doc);
  doc.getText("text").insert(0, "new secret, ");
  doc.getText("text").delete(3, 7);
  doc.getText("text").delete(5, 1);
  await ann.apply("a", Y.encodeStateAsUpdate(doc, before));
  await until(() => text.toJSON() === "new, ld!");
  assert.match(received, /new/);
  assert.doesNotMatch(received, /secret/);
});

test("JSON that is not UTF-8 is refused, and the text stays", async (t) => {
  const { as, http } = await start(t);
  await as("ann").apply("a", typed(new Y.Doc(), "tea"));
  const body = Buffer.from('{"text":"café"}', "latin1");
  const response = await fetch(`${http}/a?token=ann`, { method: "PUT", body });
  assert.equal(response.status, 400);
  assert.match(await response.text(), /not UTF-8/);
  assert.equal(await as("ann").text("a"), "tea");
});

test("updates that arrive together cannot take a document beyond its limit", async (t) => {
  const { server, documents } = await start(t);
  t.mock.getter(documents, "openLimit", () => 1_000_000);
  const send = server.trusted("ann");
  const patch = async (): Promise<number> => {
    const doc = new Y.Doc();
    doc.getArray("rows").push(Array.from({ length: 3000 }, () => ({})));
    return (await send("a", new URLSearchParams(), Y.encodeStateAsUpdate(doc))).status;
  };
  assert.deepEqual(await Promise.all([patch(), patch(), patch()]), [200, 200, 504]);
  assert.equal(await patch(), 400);
});
