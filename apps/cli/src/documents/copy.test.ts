import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { after, before, mock, test, type TestContext } from "node:test";

import { SharedText } from "@quorate/crdt/document";
import { type WebSocket, WebSocketServer } from "ws";

import { withDocument } from "./copy.ts";

/** Messages for the document `a`: an empty one, an acknowledgement, and the beginning of an update. */
const DOCUMENT = Buffer.of(1, 97, 0, 1, 2, 0, 0);
const STORED = Buffer.of(1, 97, 8, 1);
const UPDATE = Buffer.of(1, 97, 0, 2);

// Mock the timers for the whole file, because a test's sockets still clear their timers after the test has finished.
before(() => mock.timers.enable({ apis: ["setTimeout"] }));
after(() => mock.timers.reset());

/** Edits a document through a fake node, which calls `onEdit` instead of storing the edit. */
async function edit(t: TestContext, onEdit: (socket: WebSocket, node: WebSocketServer) => void): Promise<void> {
  const node = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  t.after(() => node.close());
  await once(node, "listening");
  node.on("connection", (socket) => {
    socket.once("message", () => [DOCUMENT, STORED].forEach((message) => socket.send(message)));
    socket.on("message", (message: Buffer) => message.indexOf(UPDATE) === 0 && onEdit(socket, node));
  });
  // The cast is safe because the server listens on a TCP port.
  const endpoints = `127.0.0.1:${(node.address() as AddressInfo).port}`;
  await withDocument("a", { endpoints }, (doc) => doc.root("text", SharedText).insert(0, "x"));
}

test("an import waits for a slow node while its connection is open", async (t) => {
  await edit(t, (socket) => {
    mock.timers.tick(35_000);
    socket.send(STORED);
  });
});

test("an import ends if its node fails, and no other one answers", async (t) => {
  const editing = edit(t, (socket, node) => {
    node.close();
    socket.terminate();
    const ticking = setInterval(() => mock.timers.tick(1000), 1);
    t.after(() => clearInterval(ticking));
  });
  await assert.rejects(editing, /no answer within 15 s/);
});
