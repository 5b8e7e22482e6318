/** How the application controls a session after it has begun, and how failing deliveries are kept apart. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request as httpRequest } from "node:http";
import { test, type TestContext } from "node:test";
import { inspect } from "node:util";

import { systemClock } from "@quorate/service";
import { until } from "@quorate/testkit/wait";
import { SignJWT } from "jose";
import * as Y from "yjs";

import { tokenAccess } from "../gateway/access.ts";
import { tokenVerifier } from "../gateway/tokens.ts";
import { openWithYWebsocket, type RunningService, startDocuments } from "../service.fixture.ts";
import { CLOSE } from "../wire/channel.ts";
import { connect, refusalOf } from "./clients.fixture.ts";
import type { DocumentChange, Grant } from "./hooks.ts";

const limits = { timeout: 60_000 };
const HOUR_MS = 3_600_000;

/** Returns a function that moves the node's time of day forward by an hour. */
function skipper(t: TestContext, { node }: RunningService): () => void {
  let skippedMs = 0;
  t.mock.method(node.clock, "wallMs", () => systemClock.wallMs() + skippedMs);
  return () => (skippedMs += HOUR_MS);
}

async function edit({ server }: RunningService, name: string): Promise<void> {
  const doc = new Y.Doc();
  doc.getText("text").insert(0, "x");
  const { status } = await server.trusted("ann")(name, new URLSearchParams(), Y.encodeStateAsUpdate(doc));
  assert.equal(status, 200);
}

async function undelivered({ server }: RunningService) {
  const answer = await server.inquiries.undelivered();
  assert.ok(answer.type === "done");
  return answer.value;
}

test("the context reaches all hooks, is renewed for waiting changes, and is masked in errors", limits, async (t) => {
  let token = "expired-secret-token";
  const seen: Record<string, unknown> = {};
  const logged: unknown[] = [];
  const service = await startDocuments(t, {
    documentsChangeMs: 10,
    onHookFailure: (_hook, error) => logged.push(error),
    hooks: {
      authenticate: () => ({ user: "ann", access: "write", context: token }),
      load: ({ context }) => void (seen["load"] ??= context),
      stateless: ({ context }) => void (seen["stateless"] = context),
      change: ({ context }) => {
        if (context !== "valid") throw Object.assign(new Error(`401 for ${String(context)}`), { context });
        seen["change"] = context;
      },
    },
  });
  const { provider, text } = connect(t, service.url)("a");
  text.insert(0, "Hello");
  provider.sendStateless("look");
  await until(() => logged.length > 0 && "stateless" in seen);
  const [waiting] = await undelivered(service);
  assert.deepEqual([waiting!.document, waiting!.users, waiting!.error], ["a", ["ann"], "401 for [context]"]);
  await service.server.administration.keep("a", "first");
  const shown = [logged, service.server.stats(), await service.server.administration.versions("a")];
  assert.doesNotMatch(inspect(shown, { depth: 9 }), /secret/);

  token = "valid";
  await provider.sendToken();
  await until(() => service.documents.changes.pending.size === 0);
  assert.deepEqual(seen, { load: "expired-secret-token", stateless: "expired-secret-token", change: "valid" });
});

test("without a change hook, no context is replicated", limits, async (t) => {
  const authenticate = (): Grant => ({ user: "ann", access: "write", context: "secret" });
  const { url, documents } = await startDocuments(t, { hooks: { authenticate } });
  openWithYWebsocket(t, url, "a").text.insert(0, "x");
  await until(() => documents.changes.pending.size === 1);
  assert.equal(documents.changes.contextOf("a"), undefined);
});

test("after untilMs the hook is asked again, and a refused client neither writes nor reads", limits, async (t) => {
  const valid = new Set(["ann", "bob", "eve"]);
  const asked: string[] = [];
  let untilMs = Infinity;
  const service = await startDocuments(t, {
    hooks: {
      authenticate: ({ token: user }) => {
        asked.push(user);
        return valid.has(user) ? { user, access: "write", untilMs } : undefined;
      },
    },
  });
  const { url, documents } = service;
  untilMs = Date.now() + HOUR_MS / 2;
  const skipHour = skipper(t, service);
  const [ann, eve] = ["ann", "eve"].map((token) => openWithYWebsocket(t, url, "a", { token }));
  const bob = connect(t, url)("a", () => "bob");
  await until(() => ann!.provider.synced && eve!.provider.synced && bob.provider.synced);
  const socket = ann!.provider.ws;
  const refusals = [refusalOf(eve!), new Promise((resolve) => bob.provider.on("authenticationFailed", resolve))];

  for (const user of ["bob", "eve"]) valid.delete(user);
  untilMs += HOUR_MS;
  skipHour();
  bob.text.insert(0, "late");
  ann!.text.insert(0, "on time");
  await Promise.all(refusals);
  await until(() => documents.changes.pending.size === 1);
  assert.equal((await service.server.trusted()("a", new URLSearchParams("as=text"))).body, "on time");
  assert.deepEqual([eve!.text.toJSON(), bob.text.toJSON()], ["", "late"]);
  assert.equal(asked.filter((user) => user === "ann").length, 2);
  assert.equal(ann!.provider.ws, socket, "a client that keeps its access stays connected");
});

test("an untilMs in the past refuses the client, and one in seconds is an error", limits, async (t) => {
  const logged: unknown[] = [];
  const { url } = await startDocuments(t, {
    onHookFailure: (_hook, error) => logged.push(error),
    hooks: { authenticate: ({ token }) => ({ user: "ann", access: "write", untilMs: Number(token) }) },
  });
  const past = openWithYWebsocket(t, url, "a", { token: `${Date.now() - HOUR_MS}` });
  assert.equal((await refusalOf(past)).reason, "the access has expired");
  openWithYWebsocket(t, url, "a", { token: `${Date.now() / 1000 + 60}` });
  assert.match(String(await until(() => logged[0])), /milliseconds since 1970/);
});

test(
  "revoking a document checks its clients again, and no others, not even on the same connection",
  limits,
  async (t) => {
    const asked: string[] = [];
    const rights: Record<string, Grant["access"] | undefined> = { ann: "write", bob: "write", eve: "write" };
    const { url, server } = await startDocuments(t, {
      hooks: {
        authenticate: ({ token: user, document }) => {
          asked.push(`${user} ${document}`);
          const access = document === "page" ? rights[user] : "write";
          return access && { user, access };
        },
      },
    });
    const ann = openWithYWebsocket(t, url, "page", { token: "ann" });
    const bob = connect(t, url)("page", () => "bob");
    const open = connect(t, url);
    const [eve, other] = [open("page", () => "eve"), open("other", () => "eve")];
    await until(() => ann.provider.synced && [bob, eve, other].every(({ provider }) => provider.synced));
    asked.length = 0;
    Object.assign(rights, { bob: "read", eve: undefined });

    const revoked = server.administration.revokeDocument("page");
    // This edit is on its way when the revocation is applied.
    ann.text.insert(0, "a");
    await revoked;
    ann.text.insert(1, "b");
    for (const { text } of [bob, eve]) text.insert(0, "!");
    await until(() => bob.text.length === 3 && !eve.provider.isAuthenticated);
    other.text.insert(0, "x");
    await until(() => !other.provider.hasUnsyncedChanges);
    assert.equal((await server.trusted()("page", new URLSearchParams("as=text"))).body, "ab");
    assert.deepEqual([...new Set(asked)].toSorted(), ["ann page", "bob page", "eve page"]);
    assert.deepEqual(await server.inquiries.users("page"), {
      type: "done",
      value: [
        { user: "ann", access: "write", connections: 1 },
        { user: "bob", access: "read", connections: 1 },
      ],
    });
  },
);

test(
  "without a hook, revoking a document refuses earlier tokens for it, also those without a user",
  limits,
  async (t) => {
    const key = Buffer.from("k".repeat(32));
    const { url, server } = await startDocuments(t, { access: tokenAccess(tokenVerifier({ key })) });
    const token = await new SignJWT({ documents: "*", access: "write" })
      .setProtectedHeader({ alg: "HS256" })
      .setIssuedAt("1 minute ago")
      .sign(key);
    const page = openWithYWebsocket(t, url, "page", { token });
    await until(() => page.provider.synced);
    const refusal = refusalOf(page);
    await server.administration.revokeDocument("page");
    assert.equal((await refusal).code, CLOSE.unauthorized);
    const other = openWithYWebsocket(t, url, "other", { token });
    await until(() => other.provider.synced);
  },
);

test("as many changes are delivered at once as the setting allows", limits, async (t) => {
  const running: (() => void)[] = [];
  const change = () => new Promise<void>((resolve) => running.push(resolve));
  const service = await startDocuments(t, {
    hooks: { change },
    documentsChangeMs: 0,
    documentsChangeCalls: 20,
    documentsHookMs: 600_000,
  });
  await Promise.all(Array.from({ length: 30 }, (_, i) => edit(service, `page ${i}`)));
  await until(() => running.length >= 20);
  assert.equal((await undelivered(service)).length, 30);
  assert.equal(running.length, 20);
  for (const end of running.splice(0)) end();
  await until(() => running.length === 10);
});

test("retries that hang leave slots for healthy documents, and are listed with their errors", limits, async (t) => {
  const failed = new Set<string>();
  const delivered: string[] = [];
  let hanging = 0;
  const change = ({ document }: DocumentChange): unknown => {
    if (document === "healthy") return delivered.push(document);
    if (failed.has(document)) return new Promise(() => hanging++);
    failed.add(document);
    throw new Error(`${document} is locked`);
  };
  const service = await startDocuments(t, {
    hooks: { change },
    onHookFailure: () => {},
    documentsChangeMs: 0,
    documentsChangeCalls: 8,
    documentsHookMs: 600_000,
  });
  await Promise.all(Array.from({ length: 24 }, (_, i) => edit(service, `page ${i}`)));
  await until(() => failed.size === 24 && hanging >= 4);
  await edit(service, "healthy");
  await until(() => delivered.length > 0 && service.documents.changes.pending.size === 24);
  assert.equal(hanging, 4);
  const listed = (await undelivered(service)).find(({ document }) => document === "page 7");
  assert.deepEqual(listed, { document: "page 7", users: ["ann"], failures: 1, error: "page 7 is locked" });
});

test("an error of authenticate is logged without the token and the cookies", limits, async (t) => {
  const logged: unknown[] = [];
  const { url } = await startDocuments(t, {
    onHookFailure: (_hook, error) => logged.push(error),
    hooks: {
      authenticate: (request) => {
        // HTTP clients such as axios attach the whole request to their errors.
        const message = `503 for ${request.token} and ${request.cookies["session"]}`;
        throw Object.assign(new Error(message), { request });
      },
    },
  });
  connect(t, url, "session=private-cookie")("a", () => "secret-token");
  const error = await until(() => logged[0]);
  assert.equal(String(error), "Error: 503 for [context] and [context]");
  assert.doesNotMatch(inspect(error, { depth: 9 }), /secret-token|private-cookie/);
});

test("a stop keeps retrying a failed change without backing off", limits, async (t) => {
  let calls = 0;
  const change = (): void => {
    if (++calls <= 9) throw new Error("the database is down");
  };
  const service = await startDocuments(t, { hooks: { change }, onHookFailure: () => {} });
  await edit(service, "page");
  // With the usual backoff, the tenth call would come after 45 s.
  await service.server.close(40_000);
  assert.equal(service.documents.changes.pending.size, 0);
});

test("an upload that ends after untilMs is checked again", limits, async (t) => {
  const untilMs = Date.now() + HOUR_MS / 2;
  let loads = 0;
  const service = await startDocuments(t, {
    hooks: { authenticate: () => ({ user: "ann", access: "write", untilMs }), load: () => void loads++ },
  });
  const skipHour = skipper(t, service);
  const upload = httpRequest(`${service.url.replace("ws:", "http:")}/page`, { method: "PUT" });
  upload.write('{"text":');
  await until(() => loads > 0);
  skipHour();
  const [response] = (await once(upload.end('"late"}'), "response")) as [IncomingMessage];
  assert.equal(response.resume().statusCode, 401);
  assert.equal(service.documents.size, 0);
});
