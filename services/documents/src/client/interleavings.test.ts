/** Tests the client with fake sockets, to produce orders of events that a real node rarely causes. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";

import { Doc, SharedText } from "@quorate/crdt/document";

import { addressOf, AUTH, authMessage, SYNC, syncMessage, syncStatus } from "../wire/messages.ts";
import { SharedDocument, type SharedDocumentOptions, type Socket } from "./index.ts";

class TestSocket implements Socket {
  binaryType = "";
  readyState = 0;
  private readonly listeners = new Map<string, (event: never) => void>();

  addEventListener(event: string, listener: (event: never) => void): void {
    this.listeners.set(event, listener);
  }

  send(): void {}

  close(): void {
    this.readyState = 3;
  }

  async open(): Promise<void> {
    this.readyState = 1;
    this.emit("open", {});
    await turn();
  }

  receive(message: Uint8Array): void {
    this.emit("message", { data: Buffer.concat([addressOf("notes"), message]) });
  }

  emit(name: string, event: object): void {
    // The cast is safe, because the caller passes the right type of event for `name`.
    this.listeners.get(name)?.(event as never);
  }
}

function share(t: TestContext, options: Partial<SharedDocumentOptions> = {}) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const sockets: TestSocket[] = [];
  class WebSocket extends TestSocket {
    constructor() {
      super();
      sockets.push(this);
    }
  }
  const doc = new Doc({ client: 1 });
  const logger = { debug() {}, info() {}, warn() {}, error() {} };
  const notes = new SharedDocument({ endpoints: ["a:1"], name: "notes", doc, WebSocket, logger, ...options });
  t.after(() => notes.close({ timeoutMs: 0 }));
  const syncStep1 = syncMessage(SYNC.step1, doc.stateVector());
  return { notes, sockets, syncStep1, text: doc.root("text", SharedText) };
}

test("the late token of an earlier connection does not make an edit count as stored", async (t) => {
  const tokens: ((token: string) => void)[] = [];
  const token = () => new Promise<string>((resolve) => tokens.push(resolve));
  const { notes, sockets, syncStep1, text } = share(t, { token });
  await sockets[0]!.open();
  notes.reconnect();
  await sockets[1]!.open();
  tokens[1]!("second");
  await turn();
  sockets[1]!.receive(syncStep1);
  text.insert(0, "a");
  tokens[0]!("first");
  await turn();
  // This acknowledges the SyncStep2 with which the client answered the server's SyncStep1.
  sockets[1]!.receive(syncStatus(true));
  assert.ok(!notes.isStored);
  sockets[1]!.receive(syncStatus(true));
  assert.ok(notes.isStored);
});

test("a client stays offline if its token arrives after the connection has ended", async (t) => {
  let give = (_token: string): void => {};
  const { notes, sockets } = share(t, { token: () => new Promise((resolve) => (give = resolve)) });
  await sockets[0]!.open();
  sockets[0]!.emit("close", { code: 1006 });
  give("late");
  await turn();
  assert.equal(notes.status, "offline");
});

test("a closed document stays closed, also if it is closed while it is refused", async (t) => {
  const onChange = (): void => void (notes.status === "offline" && notes.close());
  const { notes, sockets } = share(t, { onChange });
  await sockets[0]!.open();
  sockets[0]!.receive(authMessage(AUTH.denied, "the token has expired"));
  assert.equal(notes.status, "closed");
  notes.reconnect();
  assert.equal(sockets.length, 1);
});

test("a program that connects again whenever it is offline can close the document", async (t) => {
  const onChange = (): void => void (notes.status === "offline" && notes.reconnect());
  const { notes, sockets } = share(t, { onChange });
  await sockets[0]!.open();
  await notes.close();
  assert.equal(sockets.length, 1);
});

test("a program is notified when the cluster refuses an edit", async (t) => {
  let problem = "";
  const { notes, sockets, text } = share(t, { onChange: () => (problem = notes.problem) });
  await sockets[0]!.open();
  text.insert(0, "a");
  sockets[0]!.receive(syncStatus(false));
  assert.match(problem, /does not accept edits/);
  notes.reconnect();
  await sockets[1]!.open();
  assert.equal(problem, "");
});

test("edits are kept if the document is closed before its storage is open", async (t) => {
  const kept = new Doc({ client: 2 });
  const add = (update: Uint8Array) => Promise.resolve().then(() => kept.apply(update));
  const copy = { load: () => Promise.resolve(undefined), add, close: () => {} };
  const { notes, text } = share(t, { storage: { open: () => Promise.resolve(copy) } });
  text.insert(0, "a");
  await notes.close({ timeoutMs: 0 });
  await turn();
  assert.equal(kept.root("text", SharedText).toString(), "a");
});
