import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { test } from "node:test";

import { SharedBudget } from "@quorate/net";
import { WebSocket } from "ws";

import { type Buffers, ClientSocket } from "./client-socket.ts";

const MB = 1 << 20;

/** A client that reads nothing until `read` is called. */
function connect(buffers: Buffers) {
  const closed: number[] = [];
  const readyState: number = WebSocket.OPEN;
  const connection = Object.assign(new EventEmitter(), {
    readyState,
    ping: () => {},
    terminate: () => closed.push(1006),
    close: (code: number) => {
      connection.readyState = WebSocket.CLOSING;
      closed.push(code);
    },
  });
  const socket = Object.assign(new EventEmitter(), {
    writableLength: 0,
    bytesRead: 0,
    write: (frames: Uint8Array) => {
      socket.writableLength += frames.length;
      return false;
    },
  });
  const read = (): void => {
    socket.writableLength = 0;
    socket.emit("drain");
  };
  const client = new ClientSocket(
    // The casts are safe because the fakes have all the members that `ClientSocket` uses.
    connection as unknown as WebSocket,
    socket as unknown as Socket,
    buffers,
  );
  return { client, connection, socket, read, closed };
}

test("one large message does not disconnect a client as too slow, but a backlog behind it does", () => {
  const { client, closed } = connect({
    partial: new SharedBudget(MB),
    unsent: new SharedBudget(1000 * MB),
    backlogBytes: 16 * MB,
  });
  for (const bytes of [40 * MB, 1, 17 * MB]) client.write(new Uint8Array(bytes));
  assert.deepEqual(closed, []);
  client.write(new Uint8Array(1));
  assert.deepEqual(closed, [1013]);
});

test("clients that do not read cannot fill the memory together", () => {
  const buffers = { partial: new SharedBudget(MB), unsent: new SharedBudget(100 * MB), backlogBytes: 16 * MB };
  const clients = Array.from({ length: 20 }, () => connect(buffers));
  const document = new Uint8Array(10 * MB);
  for (const { client, read } of clients) {
    client.write(document);
    read();
  }
  assert.ok(clients.every(({ closed }) => closed.length === 0));
  for (const { client } of clients) client.write(document);
  const slow = clients.filter(({ closed }) => closed[0] === 1013);
  assert.ok(slow.length >= 10 && buffers.unsent.used <= 100 * MB);
  for (const { connection } of clients) connection.emit("close");
  assert.equal(buffers.unsent.used, 0);
});

test("a client that is still sending needs no pong, and a silent one is disconnected", () => {
  const budget = new SharedBudget(MB);
  const { client, socket, closed } = connect({ partial: budget, unsent: budget, backlogBytes: MB });
  client.ping();
  socket.bytesRead += MB;
  client.ping();
  assert.deepEqual(closed, []);
  client.ping();
  assert.deepEqual(closed, [1006]);
});
