import assert from "node:assert/strict";
import { on, once } from "node:events";
import { test, type TestContext } from "node:test";

import { HttpPort, json } from "@quorate/http";
import { type ClientOptions, WebSocket } from "ws";

import { type CallHandler, CallPort } from "./call-port.ts";
import { startCell } from "../cell.fixture.ts";

async function connect(t: TestContext, options: ClientOptions = {}): Promise<WebSocket> {
  const socket = new WebSocket(`ws://${await startCell(t)}/chubby/v1`, options);
  t.after(() => socket.terminate());
  await once(socket, "open");
  return socket;
}

test("calls of one connection are answered independently of each other", async (t) => {
  const socket = await connect(t);
  const ask = async (...request: readonly unknown[]): Promise<readonly unknown[]> => {
    socket.send(JSON.stringify(request));
    const [data] = (await once(socket, "message")) as [Buffer];
    return JSON.parse(data.toString()) as unknown[];
  };
  let status: unknown = 0;
  let begun = {};
  while (status !== 200) [, status, begun] = (await ask(1, "begin", {})) as [number, number, object];
  const { session } = begun as { readonly session: string };
  for (const handle of [1, 2]) await ask(2, "open", { session, handle, path: "/x", create: "may" });
  await ask(3, "acquire", { session, handle: 1, sequence: 1 });
  // The second handle has to wait for the lock.
  socket.send(JSON.stringify([4, "acquire", { session, handle: 2, sequence: 1 }]));
  let waiting = 0;
  while (waiting === 0) {
    const [number, , lock] = await ask(5, "lock", { path: "/x" });
    assert.equal(number, 5);
    ({ waiting } = lock as { readonly waiting: number });
  }
  assert.deepEqual((await ask(6, "none", {})).slice(0, 2), [6, 400]);
  assert.deepEqual((await ask(7, "get", { path: "x" })).slice(0, 2), [7, 400]);
});

test("a malformed request, or one of a web page, ends its connection", async (t) => {
  for (const request of ["x", "{}", '[1, "get"', '["1", "get", {}]', '[1, "get", {}, 1]']) {
    const socket = await connect(t);
    socket.send(request);
    assert.equal((await once(socket, "close"))[0], 1008, request);
  }
  const page = await connect(t, { origin: "http://127.0.0.1" });
  assert.equal((await once(page, "close"))[0], 1008);
});

test("a message that has arrived in part ends its connection beyond its share of memory", async (t) => {
  const port = new HttpPort(new CallPort(new Map(), 1000).http);
  t.after(() => port.close());
  const address = await port.listen({ host: "127.0.0.1", port: 0 });
  const socket = new WebSocket(`ws://127.0.0.1:${address.port}/chubby/v1`);
  await once(socket, "open");
  socket.send(" ".repeat(600), { fin: false });
  await once(socket, "close", { signal: AbortSignal.timeout(10_000) });
});

test("an invalid frame after the refusal of a web page ends only its connection", async (t) => {
  const page = new WebSocket(`ws://${await startCell(t)}/chubby/v1`, { origin: "http://127.0.0.1" });
  // Send an invalid frame before the client has read the server's refusal.
  page.once("open", () => page.send("x", { mask: false }));
  await once(page, "close");
});

test("long answers are encoded in several turns, and all arrive in order", async (t) => {
  const replies: Parameters<CallHandler>[2][] = [];
  let encoded = 0;
  let inFirstTurn = 0;
  const long = () => json(200, `${encoded++}`.padEnd(300_000));
  const get: CallHandler = (_body, _caller, reply) => {
    if (replies.push(reply) < 10) return;
    setImmediate(() => (inFirstTurn = encoded));
    for (const each of replies) each(long);
  };
  const port = new HttpPort(new CallPort(new Map([["get", get]])).http);
  t.after(() => port.close());
  const address = await port.listen({ host: "127.0.0.1", port: 0 });
  const socket = new WebSocket(`ws://127.0.0.1:${address.port}/chubby/v1`);
  t.after(() => socket.terminate());
  await once(socket, "open");
  for (let number = 0; number < 10; number++) socket.send(JSON.stringify([number, "get", {}]));
  let next = 0;
  for await (const [data] of on(socket, "message")) {
    assert.ok(String(data).startsWith(`[${next},200,"${next} `));
    if (++next === 10) break;
  }
  assert.equal(inFirstTurn, 1);
});
