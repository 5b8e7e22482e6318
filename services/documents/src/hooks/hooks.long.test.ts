/** The hooks with real providers, on one node. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";
import { exportJWK, generateKeyPair, type JWTPayload, SignJWT } from "jose";
import * as Y from "yjs";

import { tokenVerifier } from "../gateway/tokens.ts";
import { openWithYWebsocket, startDocuments } from "../service.fixture.ts";
import { CLOSE } from "../wire/channel.ts";
import { connect, refusalOf } from "./clients.fixture.ts";
import { hookHandler } from "./hook-handler.ts";
import type { AuthenticateRequest, DocumentChange, Hooks } from "./hooks.ts";
import { httpHooks } from "./http-hooks.ts";
import { hookKey, isSigned, signedHeaders } from "./signature.ts";

const limits = { timeout: 60_000 };
const KEY = "k".repeat(32);
const asUser: Hooks["authenticate"] = ({ token }) => ({ user: token, access: "write" });
const hang = (): Promise<never> => new Promise(() => {});

function updateWith(text: string): Uint8Array {
  const doc = new Y.Doc();
  doc.getText("text").insert(0, text);
  return Y.encodeStateAsUpdate(doc);
}

function textOf(update: Uint8Array): string {
  const doc = new Y.Doc();
  Y.applyUpdate(doc, update);
  return doc.getText("text").toJSON();
}

async function serve(t: TestContext, handler: RequestListener): Promise<string> {
  const server = createServer(handler).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

async function folder(t: TestContext): Promise<string> {
  const directory = await mkdtemp(path.join(os.tmpdir(), "quorate-hooks-"));
  t.after(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

test("signed calls decide on access by a cookie, load a document and report its change", limits, async (t) => {
  const requests: AuthenticateRequest[] = [];
  const changes: DocumentChange[] = [];
  const hooks: Hooks = {
    authenticate: (request) => {
      requests.push(request);
      const user = request.cookies["session"];
      return user === undefined ? undefined : { user, access: user === "bob" ? "read" : "write" };
    },
    load: () => updateWith("template"),
    change: (change) => changes.push(change),
  };
  const address = await serve(t, hookHandler(hooks, KEY));
  const documentsHookKeyFile = path.join(await folder(t), "key");
  await writeFile(documentsHookKeyFile, `${KEY}\n`);
  const { url } = await startDocuments(t, {
    documentsAuthenticateUrl: address,
    documentsLoadUrl: address,
    documentsChangeUrl: address,
    documentsHookKeyFile,
    documentsChangeMs: 10,
  });
  const stranger = refusalOf(openWithYWebsocket(t, url, "a", { token: "t", team: "red" }));
  assert.equal((await stranger).code, CLOSE.unauthorized);
  const { document, token, parameters } = requests[0]!;
  assert.deepEqual([document, token, parameters["team"]], ["a", "t", "red"]);
  const ann = connect(t, url, "theme=dark; session=ann%20a=; session=other")("a");
  const bob = connect(t, url, "session=bob")("a");
  await until(() => ann.provider.synced && bob.provider.synced);
  assert.deepEqual([ann.text.toJSON(), bob.text.toJSON()], ["template", "template"]);
  bob.text.insert(0, "refused ");
  ann.text.insert(8, "!");
  await until(() => changes.length > 0);
  assert.deepEqual([changes[0]!.users, textOf(changes[0]!.update)], [["ann a="], "template!"]);
});

test("only the agreed answers of a receiver count", async (t) => {
  const hooksAt = (url: string, key: string) =>
    httpHooks({
      urls: { authenticate: url, load: url, change: url, stateless: url },
      key: hookKey(key),
      timeoutMs: 30_000,
    });
  const load = async (url: string, key: string = KEY) => hooksAt(url, key).load!({ document: "a" });
  const receiver = await serve(t, hookHandler({ load: () => null }, KEY));
  assert.equal(await load(receiver), undefined);
  await assert.rejects(load(receiver, "x".repeat(32)), /status 400.*signature/);
  await assert.rejects(load(await serve(t, hookHandler({}, KEY))), /status 404/);
  const moved = await serve(t, (_, response) => response.writeHead(307, { location: receiver }).end());
  await assert.rejects(load(moved), /status 307/);
  const echo = await serve(t, hookHandler({ stateless: ({ payload }) => ({ toSender: payload }) }, KEY));
  const message = { document: "a", payload: "ping", user: "ann", access: "read" } as const;
  assert.deepEqual(await hooksAt(echo, KEY).stateless!(message), { toSender: "ping" });
});

test("a signature is that of Standard Webhooks, and valid for five minutes", () => {
  // This is the test vector that the Standard Webhooks libraries use.
  const key = hookKey("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw");
  const headers = {
    "webhook-id": "msg_p5jXN8AQM9LWM0D4loKWxJek",
    "webhook-timestamp": "1614265330",
    "webhook-signature": "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=",
  };
  assert.ok(isSigned(key, '{"test": 2432232314}', headers, 1_614_265_330_000));
  const own = signedHeaders(key, "body", 0);
  const checks = [isSigned(key, "body", own, 0), isSigned(key, "other", own, 0), isSigned(key, "body", own, 301_000)];
  assert.deepEqual(checks, [true, false, false]);
});

test("a load that throws, hangs or returns no update is repeated, while other documents go on", limits, async (t) => {
  const results = new Map<string, () => Uint8Array | Promise<never>>([
    ["throws", () => assert.fail("no database")],
    ["hangs", hang],
    ["nonsense", () => Uint8Array.of(1, 1, 1, 0, 99)],
    ["no bytes", () => new Uint8Array(0)],
  ]);
  const names = [...results.keys()];
  let failures = 0;
  const { url, documents } = await startDocuments(t, {
    hooks: { load: ({ document }) => (results.get(document) ?? (() => updateWith("first")))() },
    documentsHookMs: 100,
    onHookFailure: () => failures++,
  });
  const open = connect(t, url);
  const waiting = [...names.map((name) => open(name)), openWithYWebsocket(t, url, "throws")];
  for (const { text } of waiting) text.insert(0, "+");
  const other = open("other");
  await until(() => other.provider.synced && failures > waiting.length);
  assert.deepEqual([waiting.filter(({ provider }) => provider.synced), documents.size], [[], 1]);
  results.clear();
  await until(() => waiting.every(({ text }) => text.toJSON().includes("first")));
  await until(() => names.every((name) => textOf(documents.read(name).encode()).includes("+")));
  assert.ok(waiting.every(({ text }) => text.toJSON().replaceAll("+", "") === "first"));
});

test("an authentication that throws, hangs or has a wrong result admits no client", limits, async (t) => {
  const results = new Map<string, () => Promise<never>>([
    ["throws", () => Promise.reject(new Error("no database"))],
    ["hangs", hang],
    ["true", () => Promise.resolve(true as never)],
  ]);
  let failures = 0;
  const { url, documents } = await startDocuments(t, {
    hooks: { authenticate: ({ document }) => results.get(document)?.() ?? { user: "ann", access: "write" } },
    documentsHookMs: 100,
    onHookFailure: () => failures++,
  });
  const open = connect(t, url);
  const editors = Array.from(results.keys(), (name) => open(name));
  for (const { text } of editors) text.insert(0, "x");
  await until(() => failures > editors.length);
  assert.deepEqual([editors.some(({ provider }) => provider.synced), documents.size], [false, 0]);
  results.clear();
  await until(() => documents.size === editors.length);
});

test("a client with a token on which the hook always throws connects again with a new one", limits, async (t) => {
  const authenticate: Hooks["authenticate"] = (request) =>
    request.token === "old" ? assert.fail("expired") : asUser(request);
  const { url } = await startDocuments(t, { hooks: { authenticate }, onHookFailure: () => {} });
  const tokens = ["old"];
  const { provider } = connect(t, url)("a", () => tokens.pop() ?? "new");
  await until(() => provider.synced);
});

test("changes wait for a pause, and are delivered at once when the node stops", limits, async (t) => {
  const changes: DocumentChange[] = [];
  const hooks: Hooks = { authenticate: asUser, change: (change) => changes.push(change) };
  const { url, documents, server } = await startDocuments(t, { hooks, documentsChangeMs: 3_600_000 });
  for (const [at, token] of ["ann", "bob"].entries()) {
    openWithYWebsocket(t, url, "a", { token }).text.insert(0, "x");
    await until(() => documents.documents.get("a")?.edits === at + 1);
  }
  assert.equal(changes.length, 0);
  await server.close(30_000);
  assert.deepEqual(
    changes.map(({ users, update }) => [users, textOf(update)]),
    [[["ann", "bob"], "xx"]],
  );
  assert.equal(documents.changes.pending.size, 0);
});

test("a change that the receiver refuses delays no other, and survives a restart", limits, async (t) => {
  const dataDir = await folder(t);
  const changes: DocumentChange[] = [];
  let broken = "a";
  const options = {
    hooks: {
      authenticate: asUser,
      change: (change) => (change.document === broken ? assert.fail() : changes.push(change)),
    } satisfies Hooks,
    documentsChangeMs: 10,
    onHookFailure: () => {},
  };
  const first = await startDocuments(t, options, dataDir);
  for (const name of ["a", "b"]) {
    openWithYWebsocket(t, first.url, name, { token: "ann" }).text.insert(0, name);
    await until(() => first.documents.documents.has(name));
  }
  await until(() => changes.length === 1 && first.server.stats().undelivered === 1);
  await first.stop();
  broken = "";
  const second = await startDocuments(t, options, dataDir);
  await until(() => changes.length === 2);
  await second.server.administration.delete("a");
  await until(() => changes.length === 3);
  assert.deepEqual(
    changes.map(({ document, users, isDeleted }) => [document, users, isDeleted]),
    [
      ["b", ["ann"], false],
      ["a", ["ann"], false],
      ["a", [], true],
    ],
  );
  assert.ok(changes[2]!.version > changes[1]!.version);
  await second.stop();
});

test("after a revocation the application decides anew, and other users stay connected", limits, async (t) => {
  const banned = new Set<string>();
  const authenticate: Hooks["authenticate"] = (request) => (banned.has(request.token) ? undefined : asUser(request));
  const { url, server, documents } = await startDocuments(t, { hooks: { authenticate } });
  const open = (token: string) => openWithYWebsocket(t, url, "a", { token });
  const [ann, bob, cid] = [open("ann"), open("bob"), open("cid")];
  await until(() => [ann, bob, cid].every(({ provider }) => provider.synced));
  const { ws } = cid.provider;
  const refusal = refusalOf(ann);
  banned.add("ann");
  await Promise.all(["ann", "bob"].map((user) => server.administration.revoke(user)));
  ann.text.insert(0, "a");
  bob.text.insert(0, "b");
  await refusal;
  await until(() => cid.text.length > 0);
  assert.deepEqual([textOf(documents.read("a").encode()), ann.text.toJSON()], ["b", "a"]);
  assert.equal(cid.provider.ws, ws);
});

test("tokens are verified with the keys of a JWKS address, until their user is revoked", limits, async (t) => {
  const [rsa, other] = await Promise.all([generateKeyPair("RS256"), generateKeyPair("ES256")]);
  const keys = [{ ...(await exportJWK(rsa.publicKey)), kid: "RS256" }];
  const jwksUrl = await serve(t, (_, response) => response.end(JSON.stringify({ keys })));
  const sign = (claims: JWTPayload, alg: string = "RS256") =>
    new SignJWT({ documents: "*", access: "write", sub: "ann", aud: "notes", iat: 1, ...claims })
      .setProtectedHeader({ alg, kid: alg })
      .sign({ RS256: rsa.privateKey, ES256: other.privateKey }[alg] ?? Buffer.from(KEY));
  const { url, server } = await startDocuments(t, { documentsJwksUrl: jwksUrl, documentsTokenAudience: "notes" });
  const open = (token: string) => openWithYWebsocket(t, url, "a", { token });
  for (const token of [sign({ aud: "mail" }), sign({}, "ES256"), sign({}, "HS256")]) {
    assert.equal((await refusalOf(open(await token))).reason, "the token is not valid");
  }
  assert.match((await refusalOf(open(await sign({ access: undefined })))).reason, /"access" claim must be/);
  const ann = open(await sign({}));
  await until(() => ann.provider.synced);
  const refusal = refusalOf(ann);
  await server.administration.revoke("ann");
  assert.equal((await refusal).reason, "the token was revoked");
  const again = open(await sign({ iat: Date.now() / 1000 + 1 }));
  await until(() => again.provider.synced);

  const down = await serve(t, (_, response) => response.writeHead(503).end());
  await assert.rejects(tokenVerifier({ jwksUrl: down })(await sign({}), Date.now()), /cannot fetch the public keys/);
  const claims: unknown[] = [];
  const hooks = { authenticate: (request: AuthenticateRequest) => void claims.push(request.claims?.["sub"]) };
  const withHook = await startDocuments(t, { documentsJwksUrl: jwksUrl, documentsTokenAudience: "*", hooks });
  for (const token of [await sign({ aud: "mail" }), await sign({}, "ES256")]) {
    await refusalOf(openWithYWebsocket(t, withHook.url, "a", { token }));
  }
  assert.deepEqual(claims, ["ann", undefined]);
});
