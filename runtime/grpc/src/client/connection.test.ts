import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import net, { type AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { type ServerCall, Status } from "../index.ts";
import { GrpcServer } from "../server/server.ts";
import { GrpcConnection, type GrpcMethod } from "./connection.ts";
import { framed, MessageReader } from "./framing.ts";

interface Load {
  readonly data: Uint8Array;
}

const load = { toBytes: ({ data }: Load) => data, decode: (data: Uint8Array): Load => ({ data }) };
const method = (name: string): GrpcMethod<Load, Load> => {
  return { path: `/demo.Loads/${name}`, request: load, response: load };
};
const ONE: Load = { data: Buffer.from("one") };

async function serve(t: TestContext): Promise<{ server: GrpcServer; connection: GrpcConnection }> {
  const server = new GrpcServer();
  server.unary("/demo.Loads/Echo", (call, request) => call.respond(request));
  server.unary("/demo.Loads/Refuse", (call) => call.finish(Status.notFound, "no such löad"));
  server.unary("/demo.Loads/Hang", () => {});
  server.stream("/demo.Loads/Stream", (call) => ({
    onMessage: (request) => call.send(request),
    onEnd: () => call.finish(Status.ok),
  }));
  const { port } = await server.listen({ host: "127.0.0.1", port: 0 });
  const connection = await GrpcConnection.open(`127.0.0.1:${port}`, { timeoutMs: 5000 });
  t.after(async () => {
    connection.close();
    await server.close(0);
  });
  return { server, connection };
}

/** SETTINGS and WINDOW_UPDATE with windows of 1 GiB. */
const GREETING = "00000604000000000000044000000000000408000000000040000000";

/** A message that is larger than the buffers of both sockets together. */
const UNSENDABLE: Load = { data: Buffer.alloc(16 << 20) };

/** A server that sends its settings, and neither reads nor sends anything else. */
async function silent(t: TestContext) {
  const server = net.createServer({ pauseOnConnect: true });
  const accepted = new Promise<net.Socket>((resolve) => {
    server.on("connection", (socket) => {
      t.after(() => socket.destroy());
      socket.on("error", () => {}).write(Buffer.from(GREETING, "hex"));
      resolve(socket);
    });
  });
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { endpoint: `127.0.0.1:${(server.address() as AddressInfo).port}`, accepted };
}

test("a message is read in any division into chunks", () => {
  const [first, second] = [Buffer.from("one"), Buffer.alloc(0)];
  const all = Buffer.concat([framed(first), framed(second), framed(first)]);
  for (let size = 1; size <= all.length; size++) {
    const read: Buffer[] = [];
    const reader = new MessageReader((text) => read.push(text));
    for (let at = 0; at < all.length; at += size) reader.read(all.subarray(at, at + size));
    assert.deepEqual(read, [first, second, first]);
  }
});

test("calls end with a response, or with the server's status", async (t) => {
  const { connection } = await serve(t);
  const large = { data: Buffer.alloc(1 << 20, 7) };
  const echoed = await connection.unary(method("Echo"), large, { timeoutMs: 10_000 });
  assert.ok(large.data.equals(echoed.response!.data));
  const refused = await connection.unary(method("Refuse"), ONE, { timeoutMs: 10_000 });
  assert.deepEqual(refused, { code: Status.notFound, message: "no such löad", isUnknown: false });
});

test("an unanswered call has an unknown outcome, whereas an unsent call has certainly failed", async (t) => {
  const { connection } = await serve(t);
  const late = await connection.unary(method("Hang"), ONE, { timeoutMs: 50 });
  assert.deepEqual([late.code, late.isUnknown], [Status.deadlineExceeded, true]);
  const pending = connection.unary(method("Hang"), ONE, { timeoutMs: 10_000 });
  setImmediate(() => connection.close());
  const broken = await pending;
  assert.deepEqual([broken.code, broken.isUnknown], [Status.unavailable, true]);
  const unsent = await connection.unary(method("Echo"), ONE, { timeoutMs: 10_000 });
  assert.deepEqual([unsent.code, unsent.isUnknown], [Status.unavailable, false]);
});

test("a stream has messages in both directions and ends without an error", async (t) => {
  const { server, connection } = await serve(t);
  const stream = connection.stream(method("Stream"));
  stream.send(ONE);
  const { responses } = stream;
  assert.deepEqual(await responses.next(), { done: false, value: ONE });
  await server.close(0);
  assert.deepEqual(await responses.next(), { done: true, value: undefined });
  assert.equal((await stream.ended).code, Status.unavailable);
});

test("connecting to a port that does not speak HTTP/2 fails with that reason", async (t) => {
  const other = http.createServer().listen(0, "127.0.0.1");
  t.after(() => other.close());
  await new Promise((resolve) => other.once("listening", resolve));
  const { port } = other.address() as AddressInfo;
  const opened = GrpcConnection.open(`127.0.0.1:${port}`, { timeoutMs: 5000 });
  await assert.rejects(opened, { code: "EPROTONOSUPPORT" });
});

test("a stream of a draining connection ends when the server is silent", async (t) => {
  const { endpoint } = await silent(t);
  const connection = await GrpcConnection.open(endpoint, { timeoutMs: 5000 });
  t.mock.timers.enable({ apis: ["setInterval"] });
  const stream = connection.stream(method("Stream"));
  connection.drain();
  for (let pings = 0; pings < 2; pings++) {
    t.mock.timers.tick(6000);
    await new Promise(setImmediate);
  }
  assert.equal((await stream.ended).code, Status.unavailable);
});

test("a call ends at its time limit while its request cannot be sent", async (t) => {
  const { endpoint } = await silent(t);
  const connection = await GrpcConnection.open(endpoint, { timeoutMs: 5000 });
  t.after(() => connection.close());
  const late = await connection.unary(method("Echo"), UNSENDABLE, { timeoutMs: 100 });
  assert.deepEqual([late.code, late.isUnknown], [Status.deadlineExceeded, true]);
});

test("a closed connection leaves no socket while its bytes cannot be sent", async (t) => {
  const { endpoint, accepted } = await silent(t);
  const connection = await GrpcConnection.open(endpoint, { timeoutMs: 5000 });
  void connection.unary(method("Echo"), UNSENDABLE, { timeoutMs: 10_000 });
  await pause(100);
  connection.close();
  // A write fails once the client's socket is gone.
  const socket = await accepted;
  for (; !socket.destroyed; await pause(5)) socket.write("x");
});

test("with extendsTimeout, a call times out only when its response stops arriving", async (t) => {
  const { server, connection } = await serve(t);
  const calls: ServerCall[] = [];
  server.unary("/demo.Loads/Parts", (call) => void calls.push(call));
  const roundTrip = () => connection.unary(method("Echo"), ONE, { timeoutMs: 5000 });
  t.mock.timers.enable({ apis: ["setInterval"] });
  const options = { timeoutMs: 60_000, extendsTimeout: true };
  const [whole, cut] = [0, 1].map(() => connection.unary(method("Parts"), ONE, options));
  await roundTrip();
  const encoded = load.toBytes(ONE);
  for (const call of calls) call.beginMessage(encoded.length);
  for (const byte of encoded) {
    calls[0]!.sendPart(Uint8Array.of(byte));
    await roundTrip();
    t.mock.timers.tick(options.timeoutMs);
  }
  calls[0]!.finish(Status.ok);
  assert.deepEqual((await whole)?.response, ONE);
  assert.equal((await cut)?.code, Status.deadlineExceeded);
});

test("a connection takes no more calls once its stream ids are used up, and finishes the last one", async (t) => {
  const { connection } = await serve(t);
  Reflect.set(Reflect.get(connection, "session"), "nextId", 2 ** 31 - 5);
  let calls = 0;
  for (; connection.isOpen; calls++) {
    assert.equal((await connection.unary(method("Echo"), ONE, { timeoutMs: 5000 })).code, Status.ok);
  }
  assert.equal(calls, 3);
});

test("no connection is opened if its signal has already aborted", async (t) => {
  const { endpoint } = await silent(t);
  const opening = GrpcConnection.open(endpoint, { timeoutMs: 5000, signal: AbortSignal.abort() });
  await assert.rejects(opening, { code: "ECONNRESET" });
});
