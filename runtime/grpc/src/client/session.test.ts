/**
 * Tests the client's HTTP/2 against Node's own server, which is strict about the protocol, and against hand-made
 * frames.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import http2, { type ServerHttp2Stream, type ServerOptions } from "node:http2";
import net, { type AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import type { TLSSocket } from "node:tls";

import { Authority } from "@quorate/testkit/authority";
import { until } from "@quorate/testkit/wait";
import * as fc from "fast-check";

import { encodeHeaders } from "../http2/hpack-encoder.ts";
import { flag, frameType } from "../http2/protocol.ts";
import { Status } from "../index.ts";
import { GrpcConnection, type GrpcTls } from "./connection.ts";
import { framed } from "./framing.ts";

const load = { toBytes: ({ data }: { data: Uint8Array }) => data, decode: (data: Uint8Array) => ({ data }) };
const METHOD = { path: "/demo.Loads/Call", request: load, response: load };
const ONE = { data: Buffer.from("one") };

async function connectTo(t: TestContext, server: net.Server) {
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const connection = await GrpcConnection.open(`127.0.0.1:${port}`, { timeoutMs: 60_000 });
  t.after(() => connection.close());
  return { connection, call: (request = ONE) => connection.unary(METHOD, request, { timeoutMs: 60_000 }) };
}

function serve(t: TestContext, onCall: (stream: ServerHttp2Stream) => void, options: ServerOptions = {}) {
  const server = http2.createServer(options).on("stream", (stream: ServerHttp2Stream) => {
    onCall(stream.on("error", () => {}));
  });
  return connectTo(t, server);
}

function echo(stream: ServerHttp2Stream): void {
  stream.respond({}, { waitForTrailers: true });
  stream.pipe(stream).on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
}

function frame(type: number, flags: number, id: number, ...parts: readonly Uint8Array[]): Buffer {
  const all = Buffer.concat([Buffer.of(0, 0, 0, type, flags, 0, 0, 0, id), ...parts]);
  all.writeUIntBE(all.length - 9, 0, 3);
  return all;
}

/** Starts a server that sends its settings, and then the given bytes as soon as a request has arrived. */
function answerWith(t: TestContext, ...frames: readonly Buffer[]) {
  const server = net.createServer((socket) => {
    socket.on("error", () => {}).write(frame(frameType.settings, 0, 0));
    socket.on("data", (chunk: Buffer) => chunk.includes(METHOD.path) && socket.write(Buffer.concat(frames)));
  });
  return connectTo(t, server);
}

test("large messages pass through small windows and padded frames in both directions", async (t) => {
  const settings = { initialWindowSize: 5000, headerTableSize: 0 };
  const { call } = await serve(t, echo, { settings, paddingStrategy: http2.constants.PADDING_STRATEGY_MAX });
  const large = [1, 2, 3].map((fill) => ({ data: Buffer.alloc(3 << 20, fill) }));
  const echoed = await Promise.all(large.map(call));
  for (const [index, { data }] of large.entries()) assert.ok(data.equals(echoed[index]!.response!.data));
});

test("a small request does not wait for a large one", async (t) => {
  const { call } = await serve(t, echo, { settings: { initialWindowSize: 1 << 30 } });
  const first = await Promise.race([call({ data: Buffer.alloc(1 << 20) }), call()]);
  assert.deepEqual(first.response, ONE);
});

test("calls beyond the server's limit of streams wait for their turn", async (t) => {
  const { call } = await serve(t, echo, { settings: { maxConcurrentStreams: 2 } });
  for (const { response } of await Promise.all(Array.from({ length: 20 }, () => call())))
    assert.deepEqual(response, ONE);
});

test("a request goes on when the server's new settings open its window", async (t) => {
  const onCall = (stream: ServerHttp2Stream): void => {
    stream.session!.settings({ initialWindowSize: 100 });
    echo(stream);
  };
  const { call } = await serve(t, onCall, { settings: { initialWindowSize: 0 } });
  assert.deepEqual((await call()).response, ONE);
});

test("when a connection breaks, only the calls that it has sent have an unknown outcome", async (t) => {
  const { call } = await serve(t, ({ session }) => session!.destroy(), { settings: { maxConcurrentStreams: 1 } });
  assert.deepEqual(
    (await Promise.all([call(), call()])).map(({ isUnknown }) => isUnknown),
    [true, false],
  );
});

test("after GOAWAY, the calls that the server has accepted finish, and the later ones were not executed", async (t) => {
  const trailers = frame(frameType.headers, flag.endHeaders | flag.endStream, 1, encodeHeaders([["grpc-status", "5"]]));
  const { connection, call } = await answerWith(
    t,
    frame(frameType.goaway, 0, 0, Buffer.of(0, 0, 0, 1, 0, 0, 0, 0)),
    trailers,
  );
  const [first, second] = await Promise.all([call(), call()]);
  assert.deepEqual([first.code, second.code, second.isUnknown], [Status.notFound, Status.unavailable, false]);
  assert.equal(connection.isOpen, false);
});

test("a stream that the server resets has an unknown outcome, unless it was refused", async (t) => {
  const codes = [http2.constants.NGHTTP2_INTERNAL_ERROR, http2.constants.NGHTTP2_REFUSED_STREAM];
  const { call } = await serve(t, (stream) => stream.close(codes.shift()));
  assert.deepEqual([(await call()).isUnknown, (await call()).isUnknown], [true, false]);
});

test("a header block may have a priority and several frames, and unknown frames are ignored", async (t) => {
  const block = encodeHeaders([["grpc-status", "0"]]);
  const { call } = await answerWith(
    t,
    frame(77, 0, 1),
    frame(frameType.data, 0, 1, framed(load.toBytes(ONE))),
    frame(frameType.headers, flag.priority | flag.endStream, 1, Buffer.alloc(5), block.subarray(0, 3)),
    frame(frameType.continuation, flag.endHeaders, 1, block.subarray(3)),
  );
  assert.deepEqual((await call()).response, ONE);
});

test("a malformed frame ends the connection, and its calls have an unknown outcome", async (t) => {
  for (const malformed of [
    frame(frameType.goaway, 0, 0),
    frame(frameType.data, flag.padded, 1, Buffer.of(9)),
    frame(frameType.continuation, flag.endHeaders, 1),
    frame(frameType.headers, flag.endHeaders, 1, Buffer.of(0xff)),
  ]) {
    const { connection, call } = await answerWith(t, malformed);
    assert.deepEqual([(await call()).isUnknown, connection.isOpen], [true, false]);
  }
});

test("whatever frames a server sends, the client throws nothing, and its call ends with the connection", async (t) => {
  const payload = fc.oneof(
    fc.uint8Array({ maxLength: 12 }),
    fc.constantFrom(encodeHeaders([["grpc-status", "0"]]), framed(load.toBytes(ONE))),
  );
  const flags = fc.oneof(fc.nat(255), fc.constantFrom(0, flag.endHeaders, flag.endHeaders | flag.endStream));
  const frames = fc.array(fc.tuple(fc.nat(10), flags, fc.constantFrom(0, 1, 1, 3), payload), { minLength: 1 });
  const endsTheCall = fc.property(frames, async (all) => {
    const bytes = Buffer.concat(all.map((parts) => frame(...parts)));
    const server = net.createServer((socket) => {
      server.close();
      socket.on("error", () => {}).write(frame(frameType.settings, 0, 0));
      socket.on("data", (chunk: Buffer) => chunk.includes(METHOD.path) && socket.end(bytes));
    });
    const { call } = await connectTo(t, server);
    assert.notEqual((await call()).code, Status.deadlineExceeded);
  });
  await fc.assert(endsTheCall, { numRuns: 200 });
});

test("the server has to wait for a slow reader of one stream, while its PINGs and other calls are answered", async (t) => {
  const streams: ServerHttp2Stream[] = [];
  const { connection, call } = await serve(t, (stream) => streams.push(stream) > 1 && echo(stream));
  const { responses } = connection.stream(METHOD);
  await call();
  const slow = streams[0]!;
  slow.respond();
  for (let n = 0; n < 4; n++) slow.write(framed(load.toBytes({ data: Buffer.alloc(1 << 20) })));
  while (slow.session!.state.remoteWindowSize! > 7 << 20) await call();
  for (let n = 0; n < 20; n++) await new Promise((resolve) => slow.session!.ping(resolve));
  assert.ok(slow.bufferSize >= 3 << 20);
  let read = 0;
  for await (const _ of responses) if (++read === 4) break;
  // A reader that stops early cancels the call.
  await once(slow, "close");
});

test("with TLS, the client asks for HTTP/2 and for the host's name, and both sides check certificates", async (t) => {
  const [authority, stranger] = [new Authority("authority"), new Authority("stranger")];
  const [ca, own] = [authority.pem, authority.issue({ names: ["localhost"] })];
  const server = http2.createSecureServer({ ...own, ca, requestCert: true }).on("stream", echo);
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const open = (host: string, tls: GrpcTls) => GrpcConnection.open(`${host}:${port}`, { tls, timeoutMs: 60_000 });
  const accepted = new Promise<TLSSocket>((resolve) => server.once("secureConnection", resolve));
  const connection = await open("localhost", { ...own, ca });
  t.after(() => connection.close());
  assert.deepEqual((await connection.unary(METHOD, ONE, { timeoutMs: 60_000 })).response, ONE);
  const socket = await accepted;
  assert.deepEqual([Reflect.get(socket, "servername"), socket.alpnProtocol], ["localhost", "h2"]);
  await assert.rejects(open("127.0.0.1", { ...own, ca }), { code: "ERR_TLS_CERT_ALTNAME_INVALID" });
  await assert.rejects(open("localhost", { ...own, ca: stranger.pem }), /certificate/);
  await assert.rejects(open("localhost", { ca }), { code: /ECONNRESET|CERTIFICATE_REQUIRED/ });
});

test("a message that cannot be decoded fails only its call", async (t) => {
  const { connection, call } = await serve(t, echo);
  const method = { ...METHOD, response: { decode: () => assert.fail("malformed") } };
  const status = await connection.unary(method, ONE, { timeoutMs: 60_000 });
  assert.deepEqual(status, { code: Status.internal, message: "no valid response", isUnknown: true });
  const stream = connection.stream(method);
  stream.send(ONE);
  assert.deepEqual([(await stream.responses.next()).done, (await stream.ended).isUnknown], [true, true]);
  assert.deepEqual((await call()).response, ONE);
});

test("a proxy's refusal is not taken for a closed connection", async (t) => {
  const { call } = await serve(t, (stream) => (stream.respond({ ":status": 403 }), stream.end("Forbidden")));
  assert.match((await call()).message, /is a proxy refusing/);
});

test("the client sends no more than the connection's window allows", async (t) => {
  const received: Buffer[] = [];
  const server = net.createServer((socket) => {
    // Each stream may have 16 MiB, but the connection keeps its 65,535 bytes.
    socket.on("error", () => {}).write(frame(frameType.settings, 0, 0, Buffer.of(0, 4, 1, 0, 0, 0)));
    socket.on("data", (chunk: Buffer) => {
      if (received.push(chunk) && chunk.includes(METHOD.path))
        socket.write(frame(frameType.ping, 0, 0, Buffer.from("all sent")));
    });
  });
  void (await connectTo(t, server)).call({ data: Buffer.alloc(1 << 20) });
  await until(() => Buffer.concat(received).includes("all sent"));
  assert.ok(Buffer.concat(received).length < 66_000);
});

test("a silent stream lasts for as long as the server answers PINGs", async (t) => {
  const { connection, call } = await serve(t, echo);
  t.mock.timers.enable({ apis: ["setInterval"] });
  connection.stream(METHOD);
  for (let pings = 0; pings < 3; pings++) {
    t.mock.timers.tick(6000);
    assert.deepEqual((await call()).response, ONE);
  }
});
