/** How the documents' clients follow docs/reference/conventions.md: options, signals, outcomes and closing. */

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test, type TestContext } from "node:test";

import { Doc, SharedText } from "@quorate/crdt/document";
import { until } from "@quorate/testkit/wait";

import { startDocuments } from "../service.fixture.ts";
import { DocumentClient, DocumentContent, SharedDocument } from "./index.ts";

const endpoints = ["http://127.0.0.1:1"];
const UPDATE = new Uint8Array([0, 0]);
const FOREVER = new Promise<never>(() => {});

/** Replaces `fetch` by a node that gives these answers in turn, and then none. Returns the requests that it has got. */
function answering(t: TestContext, ...answers: readonly Response[]): readonly Request[] {
  const requests: Request[] = [];
  t.mock.method(globalThis, "fetch", (request: Request) => {
    const answer = answers[requests.push(request) - 1];
    if (answer !== undefined) return Promise.resolve(answer);
    return new Promise((_, reject) =>
      request.signal.addEventListener("abort", () => reject(request.signal.reason as Error)),
    );
  });
  return requests;
}

function collecting(lines: string[]) {
  const add = (...line: unknown[]): void => void lines.push(String(line.at(-1)));
  return { debug: add, info: add, warn: add, error: add };
}

test("a signal stops a request, and the outcome says whether a write had left", async (t) => {
  const requests = answering(t);
  const client = new DocumentClient({ endpoints });
  await assert.rejects(client.write("a", {}, { signal: AbortSignal.abort() }), { code: "cancelled", outcome: "never" });
  assert.equal(requests.length, 0);
  const abort = new AbortController();
  const options = { signal: abort.signal, timeoutMs: Infinity };
  const ends = [
    assert.rejects(client.apply("a", UPDATE, options), { code: "cancelled", outcome: "unknown", cause: "left" }),
    assert.rejects(client.versions("a", options), { code: "cancelled", outcome: "never" }),
    assert.rejects(new DocumentClient({ endpoints, token: () => FOREVER }).write("a", {}, options), {
      code: "cancelled",
      outcome: "never",
    }),
    assert.rejects(new DocumentContent(() => FOREVER).write("a", {}, options), {
      code: "cancelled",
      outcome: "unknown",
    }),
  ];
  abort.abort("left");
  await Promise.all(ends);
  assert.deepEqual(
    requests.map(({ url, signal }) => [new URL(url).search, signal.aborted]),
    [
      ["", true],
      ["?as=versions", true],
    ],
  );
  assert.equal(getEventListeners(abort.signal, "abort").length, 0);
});

test("a URL without parameters ends with the name, because a question mark would become a part of it", async (t) => {
  const requests = answering(t, Response.json({}));
  await new DocumentClient({ endpoints }).write("a", {});
  assert.equal(requests[0]!.url, "http://127.0.0.1:1/documents/a");
});

test("a call's timeout replaces the client's, whether it is shorter or longer", async (t) => {
  const busy = () => Response.json({ code: "unavailable" }, { status: 503 });
  answering(t, busy(), busy(), new Response("late"));
  assert.equal(await new DocumentClient({ endpoints, timeoutMs: 1 }).text("a", { timeoutMs: 60_000 }), "late");
  await assert.rejects(new DocumentClient({ endpoints, timeoutMs: Infinity }).text("a", { timeoutMs: 1 }), {
    code: "unavailable",
  });
});

test("an update that is refused after an attempt without an answer has an unknown outcome", async (t) => {
  answering(t, new Response("", { status: 504 }), Response.json({ code: "denied" }, { status: 403 }));
  await assert.rejects(new DocumentClient({ endpoints }).apply("a", UPDATE), { code: "refused", outcome: "unknown" });
});

test("close stops the requests that outlast its timeout, and refuses later ones", async (t) => {
  answering(t);
  const client = new DocumentClient({ endpoints });
  const rejected = assert.rejects(client.write("a", {}), { code: "closed", outcome: "unknown" });
  await Promise.all([client.close({ timeoutMs: 0 }), client[Symbol.asyncDispose](), rejected]);
  await assert.rejects(client.read("a"), { code: "closed", outcome: "never" });
});

test("closing a shared document waits until the cluster has stored its edits", async (t) => {
  const { url, documents } = await startDocuments(t);
  const doc = new Doc({ client: 1 });
  const notes = new SharedDocument({ endpoints: [url], name: "notes", doc });
  doc.root("text", SharedText).insert(0, "last words");
  const closing = notes[Symbol.asyncDispose]();
  assert.equal(notes.status, "closed");
  await Promise.all([notes.close(), closing]);
  assert.ok(notes.isStored);
  assert.equal(documents.read("notes").root("text", SharedText).toString(), "last words");
});

test("closing without a cluster warns of unstored edits, and does not wait if there are none", async () => {
  const lines: string[] = [];
  const doc = new Doc({ client: 1 });
  const options = { endpoints, name: "notes", doc, logger: collecting(lines) };
  await new SharedDocument(options).close({ timeoutMs: Infinity });
  doc.root("text", SharedText).insert(0, "lost");
  await new SharedDocument(options).close({ timeoutMs: 0 });
  assert.deepEqual(lines, ["document notes: it was closed before the cluster had stored all edits"]);
});

test("close rejects if edits would be lost, but not if the storage keeps them", async () => {
  const closed = (more: object): Promise<void> => {
    const doc = new Doc({ client: 1 });
    const notes = new SharedDocument({ endpoints, name: "notes", doc, logger: collecting([]), ...more });
    doc.root("text", SharedText).insert(0, "unsent");
    return notes.close({ timeoutMs: 1 });
  };
  await assert.rejects(closed({}), { code: "unavailable", outcome: "unknown" });
  const storageWith = (add: () => Promise<void>) => ({
    open: () => Promise.resolve({ load: () => Promise.resolve(undefined), add, close() {} }),
  });
  await closed({ storage: storageWith(() => Promise.resolve()) });
  await assert.rejects(closed({ storage: storageWith(() => Promise.reject(new Error("full"))) }), {
    code: "unavailable",
  });
});

test("close resolves if the edits were stored before the client lost its access", async (t) => {
  let isAdmitted = true;
  const { url, server } = await startDocuments(t, {
    hooks: { authenticate: () => (isAdmitted ? { user: "ann", access: "write" } : undefined) },
  });
  const doc = new Doc({ client: 1 });
  const notes = new SharedDocument({ endpoints: [url], name: "notes", doc, logger: collecting([]) });
  doc.root("text", SharedText).insert(0, "stored");
  await until(() => notes.isStored);
  isAdmitted = false;
  await server.administration.revoke("ann");
  await until(() => notes.status === "refused");
  await assert.doesNotReject(notes.close());
});

test("a token function that keeps failing is logged once", async (t) => {
  const { url } = await startDocuments(t);
  const lines: string[] = [];
  const token = t.mock.fn(() => Promise.reject(new Error("logged out")));
  const notes = new SharedDocument({
    endpoints: [url],
    name: "a",
    doc: new Doc({ client: 1 }),
    token,
    logger: collecting(lines),
  });
  await until(() => token.mock.callCount() > 1);
  await notes.close();
  assert.deepEqual(lines, ["document a: the token function has failed: logged out"]);
});

test("a caller's mistake is a TypeError or a RangeError", async () => {
  const shared = { endpoints, name: "a", doc: new Doc({ client: 1 }) };
  for (const wrong of [{ tokn: "a" }, { endpoints: endpoints[0] }, { endpoints: ["a b"] }, { token: 7 }]) {
    assert.throws(() => new DocumentClient({ endpoints, ...wrong } as never), TypeError);
    assert.throws(() => new SharedDocument({ ...shared, ...wrong } as never), TypeError);
  }
  for (const wrong of [{ name: 7 }, { schema: "2" }, { storage: {} }, { onChange: true }, { logger: {} }]) {
    assert.throws(() => new SharedDocument({ ...shared, ...wrong } as never), TypeError);
  }
  const client = new DocumentClient({ endpoints });
  await assert.rejects(client.json("a", { root: "title" } as never), /root is not an option/);
  await assert.rejects(client.read("a", { version: -1 }), RangeError);
  await assert.rejects(client.write("a", null as never), TypeError);
});

test("a shared document goes on after its listeners have thrown", async (t) => {
  const { url, documents } = await startDocuments(t);
  await new DocumentClient({ endpoints: [url] }).write("notes", { text: "stored" });
  const doc = new Doc({ client: 1 });
  const text = doc.root("text", SharedText);
  const stop = text.observe(() => assert.fail("a faulty observer"));
  const onChange = () => assert.fail("a faulty listener");
  await using notes = new SharedDocument({ endpoints: [url], name: "notes", doc, onChange, logger: collecting([]) });
  await until(() => notes.status === "open" || notes.status === "refused");
  stop();
  text.insert(0, "typed and ");
  await notes.close();
  assert.equal(notes.problem, "");
  assert.equal(documents.read("notes").root("text", SharedText).toString(), "typed and stored");
});

test("a closed document drops its connection if the server does not confirm the close", async (t) => {
  const terminate = t.mock.fn();
  const listeners = t.mock.fn();
  class SilentSocket {
    binaryType = "";
    readyState = 0;
    addEventListener = listeners;
    terminate = terminate;
    send(): void {}
    close(): void {}
  }
  const notes = new SharedDocument({ endpoints, name: "a", doc: new Doc({ client: 1 }), WebSocket: SilentSocket });
  await until(() => listeners.mock.callCount() > 0);
  await notes.close({ timeoutMs: 0 });
  await until(() => terminate.mock.callCount() === 1);
});
