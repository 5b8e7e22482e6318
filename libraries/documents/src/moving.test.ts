/** Tests `moveTo` between two logs on disk. The PostgreSQL side is tested in tests/src/documents. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";

import { type DocumentChange, Documents, type LoadRequest } from "@quorate/package/node";

const OTHER_HISTORY = { code: "refused", outcome: "never", message: /another history of page.*an empty log/ };

const UNFINISHED = /a move into this log has not finished/;

/** The fields by which the tests recognise a command of the log. */
interface Command {
  readonly type: string;
  readonly edits?: readonly object[];
}

/** Runs `action` just before a log executes the next command of this type. */
function before(t: TestContext, documents: Documents, type: string, action: () => Promise<unknown>): void {
  const { log } = Reflect.get(documents, "server").gateway;
  const execute = log.execute.bind(log);
  const { mock } = t.mock.method(log, "execute", (command: Command, reply: () => void) => {
    if (command.type !== type) return execute(command, reply);
    mock.restore();
    void action().finally(() => execute(command, reply));
  });
}

/** Makes all further edits of a log fail. Returns the function that ends this. */
function fillStorage(t: TestContext, documents: Documents): () => void {
  const { editing } = Reflect.get(documents, "server").gateway;
  const { mock } = t.mock.method(editing, "quotaFault", () => ({ type: "full" }));
  return () => mock.restore();
}

async function start(t: TestContext, options: object = {}): Promise<Documents> {
  const dataDir = await mkdtemp(path.join(os.tmpdir(), "quorate-moving-"));
  const documents = await Documents.start({ dataDir, authenticate: () => undefined, ...options });
  t.after(() => documents.close().then(() => rm(dataDir, { recursive: true })));
  return documents;
}

/** Starts one log that keeps its documents and one that unloads them, both with hooks for the same table. */
async function startWithTable(t: TestContext) {
  const rows = new Map<string, Uint8Array>();
  const hooks = {
    load: ({ document }: LoadRequest) => rows.get(document),
    change: ({ document, update }: DocumentChange) => void rows.set(document, update),
  };
  const [keeping, unloading] = await Promise.all([
    start(t, hooks),
    start(t, { ...hooks, flags: { documentsUnloadMs: 1 } }),
  ]);
  /** Waits until the page has been unloaded. It cannot be read to find that out, because that would load it again. */
  const unloaded = async (): Promise<void> => {
    const store = Reflect.get(unloading, "server").moveEnd.documents;
    await until(() => store.documents.get("page")?.isUnloaded === true);
  };
  return { keeping, unloading, unloaded };
}

test("a move copies a deletion, and can be repeated", async (t) => {
  const [from, to] = await Promise.all([start(t), start(t)]);
  for (const name of ["page", "deleted"]) await from.replace(name, { text: "old", map: { list: [1, { a: 2 }] } });
  for (const name of ["deleted", "never-written"]) await from.delete(name);
  for (const _ of [1, 2]) await from.moveTo(to);
  assert.equal(await to.content().text("page"), await from.content().text("page"));
  const update = (await from.content().read("page"))!;
  for (const name of ["deleted", "never-written"]) await assert.rejects(to.content().apply(name, update), /deleted/);
});

test("an interrupted move can be repeated", async (t) => {
  const [from, to] = await Promise.all([start(t), start(t)]);
  await from.content().write("page", { text: "kept" }, { schema: 2 });
  await from.replace("deleted", { text: "old" });
  await from.delete("deleted");
  // The target stores the content of both, but neither the schema nor the deletion.
  const { log } = Reflect.get(to, "server").gateway;
  const execute = log.execute.bind(log);
  const { mock } = t.mock.method(log, "execute", (command: Command, reply: (outcome: object) => void) => {
    const isLost = command.type === "delete" || command.edits?.some((edit) => !("load" in edit)) === true;
    return isLost ? reply({ type: "unknown" }) : execute(command, reply);
  });
  await assert.rejects(from.moveTo(to), { code: "unavailable", outcome: "unknown" });
  mock.restore();
  await from.moveTo(to);
  await assert.rejects(to.content().write("page", {}, { schema: 1 }), /schema 2/);
  await assert.rejects(to.content().apply("deleted", (await to.content().read("page"))!), /deleted/);
});

test("a document that was created again after a move is lost neither by a move back nor by a repetition", async (t) => {
  for (const content of [{ text: "new" }, {}]) {
    const [from, to] = await Promise.all([start(t), start(t)]);
    await from.replace("page", { text: "old" });
    await from.delete("page");
    await from.moveTo(to);
    await to.replace("page", content);
    await to.replace("other", { text: "not copied" });
    await assert.rejects(to.moveTo(from), OTHER_HISTORY);
    assert.equal(await from.content().text("other"), undefined);
    await assert.rejects(from.moveTo(to), { ...OTHER_HISTORY, message: /another history/ });
    assert.deepEqual(await to.content().json("page"), content);
  }
});

test("a log with an old copy of a document that the other has edited and unloaded is refused", async (t) => {
  const { keeping, unloading, unloaded } = await startWithTable(t);
  await keeping.replace("page", { text: "old" });
  await keeping.moveTo(unloading);
  await unloading.replace("page", { text: "new" });
  await unloaded();
  await assert.rejects(unloading.moveTo(keeping), OTHER_HISTORY);
  await unloaded();
  await assert.rejects(keeping.moveTo(unloading), OTHER_HISTORY);
  assert.equal(await unloading.content().text("page"), "new");
});

test("an unloaded document keeps its schema, and does not stand in the way of a repetition", async (t) => {
  const { keeping, unloading, unloaded } = await startWithTable(t);
  await unloading.content().write("page", { text: "kept" }, { schema: 2 });
  for (const _ of [1, 2]) {
    await unloaded();
    await unloading.moveTo(keeping);
    await assert.rejects(keeping.content().write("page", {}, { schema: 1 }), /schema 2/);
  }
  assert.equal(await keeping.content().text("page"), "kept");
});

test("a move leaves labelled versions behind only if the caller accepts that", async (t) => {
  const [from, to] = await Promise.all([start(t), start(t)]);
  await from.replace("page", { text: "signed" });
  await from.keep("page", "contract");
  await assert.rejects(from.moveTo(to), { code: "refused", message: /page has labelled.*dropLabelledVersions: true/ });
  assert.equal(await to.content().text("page"), undefined);
  const options = { dropLabelledVersions: true, timeoutMs: 60_000 };
  await from.moveTo(to, options);
  assert.equal(await to.content().text("page"), "signed");
});

test("a log that has been moved takes no more changes, but can still be read and moved", async (t) => {
  const [from, to, next] = await Promise.all([start(t), start(t), start(t)]);
  await from.replace("page", { text: "old" });
  const update = (await from.content().read("page"))!;
  await from.moveTo(to);
  for (const change of [
    () => from.content().write("page", { text: "new" }),
    // The log has stored this update, but perhaps only after the move had copied the document.
    () => from.content().apply("page", update),
    () => from.replace("other", { text: "new" }),
    () => from.delete("page"),
    () => from.keep("page", "label"),
    () => from.revoke("eve"),
  ]) {
    await assert.rejects(change(), { code: "refused", outcome: "never", message: /has been moved/ });
  }
  await assert.rejects(to.moveTo(from), { code: "refused", message: /target has been moved.*an empty log/ });
  await from.moveTo(next);
  for (const each of [from, to, next]) assert.equal(await each.content().text("page"), "old");
  for (const each of [to, next]) await each.replace("page", { text: "new" });
});

test("a write that reaches the log after a move is not acknowledged", async (t) => {
  const [from, to] = await Promise.all([start(t), start(t)]);
  const { log } = Reflect.get(from, "server").gateway;
  const [execute, held] = [log.execute.bind(log), [] as (() => void)[]];
  t.mock.method(log, "execute", (...call: unknown[]) => held.push(() => execute(...call)), { times: 2 });
  const writes = [from.content().write("page", { text: "late" }), from.delete("other")];
  await until(() => held.length === 2);
  await from.moveTo(to);
  for (const release of held) release();
  await Promise.all(writes.map((write) => assert.rejects(write, { outcome: "unknown" })));
});

test("a move that fails leaves its source in use", async (t) => {
  const [from, to] = await Promise.all([start(t), start(t)]);
  await from.replace("page", { text: "old" });
  fillStorage(t, to);
  await assert.rejects(from.moveTo(to), /the storage is full/);
  await from.replace("page", { text: "new" });
});

test("a second move that fails does not reopen a log that has been moved", async (t) => {
  const [from, to, next] = await Promise.all([start(t), start(t), start(t)]);
  await from.replace("page", { text: "old" });
  await from.moveTo(to);
  fillStorage(t, next);
  await assert.rejects(from.moveTo(next), /the storage is full/);
  await assert.rejects(from.replace("page", { text: "new" }), /has been moved/);
});

test("the target of an unfinished move serves nothing until the move has been repeated", async (t) => {
  const [from, to, next] = await Promise.all([start(t), start(t), start(t)]);
  await from.replace("page", { text: "old" });
  const makeRoom = fillStorage(t, to);
  await assert.rejects(from.moveTo(to), /the storage is full/);
  makeRoom();
  await assert.rejects(to.content().text("page"), UNFINISHED);
  await assert.rejects(to.content().write("page", { text: "new" }), UNFINISHED);
  await assert.rejects(to.replace("page", { text: "new" }), UNFINISHED);
  await assert.rejects(to.moveTo(next), UNFINISHED);
  await from.moveTo(to);
  assert.equal(await to.content().text("page"), "old");
  await to.replace("page", { text: "new" });
});

test("a move is refused if its target changes just before it is closed, and both logs stay in use", async (t) => {
  const [from, to] = await Promise.all([start(t), start(t)]);
  await from.replace("page", { text: "old" });
  before(t, to, "revokeDocument", () => to.replace("other", { text: "new" }));
  await assert.rejects(from.moveTo(to), /another history of other/);
  for (const each of [from, to]) await each.replace("page", { text: "new" });
});

test("a move is refused if its target has loaded other content for a document during the copying", async (t) => {
  const [from, to] = await Promise.all([start(t), start(t, { load: () => ({ text: "template" }) })]);
  await from.replace("page", { text: "old" });
  const { editing } = Reflect.get(to, "server").gateway;
  const store = editing.store.bind(editing);
  // The log refuses to keep the version, but the call has loaded the document by then.
  const storeLate = (...call: unknown[]) =>
    void Promise.allSettled([to.keep("page", "label")]).then(() => store(...call));
  t.mock.method(editing, "store", storeLate, { times: 1 });
  await assert.rejects(from.moveTo(to), /another history of page/);
});

test("an editor's update that reaches the log after a move is not acknowledged", async (t) => {
  const [from, to, other] = await Promise.all([start(t), start(t), start(t)]);
  await other.replace("page", { text: "late" });
  const update = (await other.content().read("page"))!;
  before(t, from, "edits", () => from.moveTo(to));
  await assert.rejects(from.content().apply("page", update), { outcome: "unknown", message: /was moved while/ });
});

test("a move disconnects the editors of both logs", async (t) => {
  const options = { authenticate: () => ({ user: "ann", access: "write" }) };
  const [from, to] = await Promise.all([start(t, options), start(t, options)]);
  const sockets = [from, to].map((each) => new WebSocket(`ws://${each.address("http")}/documents/page`));
  await Promise.all(sockets.map((socket) => once(socket, "message")));
  const reasons: string[] = [];
  for (const [at, socket] of sockets.entries())
    socket.addEventListener("close", ({ reason }) => (reasons[at] = reason));
  await from.moveTo(to);
  await until(() => sockets.every(({ readyState }) => readyState === WebSocket.CLOSED));
  assert.match(reasons[0]!, /has been moved/);
  assert.match(reasons[1]!, UNFINISHED);
});

test("no revocation can pass for the mark of a move", async (t) => {
  const documents = await start(t);
  await assert.rejects(documents.revoke({ document: "\0moved" }), { code: "refused" });
  await documents.replace("page", { text: "new" });
});

test("a move copies revocations", async (t) => {
  const [from, to] = await Promise.all([start(t), start(t)]);
  await from.revoke("eve");
  await from.revoke({ document: "page" });
  await from.moveTo(to);
  const { revocations } = Reflect.get(to, "server").moveEnd.documents;
  assert.ok(revocations.isRevoked({ user: "eve", epoch: 0 }));
  assert.ok(revocations.isRevoked({ user: "ann", epoch: 0 }, "page"));
});

test("a move copies the pending exports, with their contexts", async (t) => {
  const exported = new Map<string, unknown>();
  const [from, to] = await Promise.all([
    start(t, {
      change: () => Promise.reject(new Error("down")),
      logger: { ...console, warn() {}, info() {}, debug() {} },
    }),
    start(t, { change: ({ document, context }: DocumentChange) => void exported.set(document, context) }),
  ]);
  await from.content().write("plain", { text: "new" });
  await from.content("ann", { tenant: "acme" }).write("page", { text: "new" });
  await assert.rejects(from.delete("deleted", { context: { tenant: "other" } }), { outcome: "unknown" });
  await from.moveTo(to);
  await until(async () => (await to.undelivered()).length === 0);
  const contexts = { plain: undefined, page: { tenant: "acme" }, deleted: { tenant: "other" } };
  assert.deepEqual(Object.fromEntries(exported), contexts);
});
