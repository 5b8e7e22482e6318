import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test } from "node:test";

import { type WebSocket, WebSocketServer } from "ws";

import { CallSocket } from "./call-socket.ts";

test("the client gives up on a node that falls silent during a KeepAlive, even if it has answered a later call", async (t) => {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  t.after(() => server.close());
  server.on("connection", (client) => client.once("message", () => client.send("[2,200,{}]")));
  await once(server, "listening");
  const socket = new CallSocket(`127.0.0.1:${(server.address() as AddressInfo).port}`, {});
  t.after(() => socket.close());
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const keepAlive = socket.call("keepAlive", {}, 9000);
  await socket.call("open", {}, 9000);
  nowMs = 9000;
  t.mock.timers.tick(nowMs);
  await assert.rejects(keepAlive, /does not answer/);
});

test("an answer that has arrived while the process was paused keeps the connection", async (t) => {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  t.after(() => server.close());
  await once(server, "listening");
  const socket = new CallSocket(`127.0.0.1:${(server.address() as AddressInfo).port}`, {});
  t.after(() => socket.close());
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const keepAlive = socket.call("keepAlive", {}, 1000);
  const [client] = (await once(server, "connection")) as [WebSocket];
  await once(client, "message");
  // Simulate a paused process, in which the timer fires before the event loop has read the socket.
  await new Promise(setImmediate);
  client.send("[1,200,{}]");
  t.mock.timers.tick(1000);
  assert.equal((await keepAlive).status, 200);
  await new Promise(setImmediate);
  assert.equal(socket.isOpen, true);
});
