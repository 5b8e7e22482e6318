import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:http";
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  constants,
  type OutgoingHttpHeaders,
} from "node:http2";
import { get as secureGet } from "node:https";
import { pipeline } from "node:stream/promises";
import { after, before, test } from "node:test";
import { connect as tlsConnect, TLSSocket } from "node:tls";

import { HttpConnections } from "@quorate/net";
import { localCredentials } from "@quorate/testkit/authority";

import type { ServerCall } from "./call.ts";
import { GrpcServer } from "./server.ts";
import { Status, type StatusCode } from "./status.ts";

const { ca, cert, key } = localCredentials();

const errors: unknown[] = [];
const handled: string[] = [];
const http = new HttpConnections({ handler: (request, response) => void response.end(`plain ${request.url}`) });
const server = new GrpcServer({
  maxMessageBytes: 1_000_000,
  onError: (error) => errors.push(error),
  observer: { onStarted: () => {}, onHandled: (method, code) => handled.push(`${method} ${code}`) },
  onHttp1: (incoming, first) => http.accept(incoming, first),
  onHttpRequest: async (request, response) => {
    response.writeHead(200, {}).write(`${request.method} ${request.url} `);
    await pipeline(request, response);
  },
});
let cancelled: (() => void) | undefined;
let port = 0;
let session: ClientHttp2Session;

server.unary("/x.Y/Echo", (call, message) => call.respond(message));
server.unary("/x.Y/Large", (call) => call.respond(Buffer.alloc(3_000_000, 0x62)));
server.unary("/x.Y/Never", (call) => {
  call.onCancel = () => cancelled?.();
});
server.unary("/x.Y/Fail", (call) => call.finish(Status.failedPrecondition, "naïve: 100 %"));
server.unary("/x.Y/Throw", () => {
  throw new Error("a bug");
});
server.unary("/x.Y/Subject", (call) => {
  const { socket } = call;
  const isVerified = socket instanceof TLSSocket && socket.authorized;
  const names = isVerified ? socket.getPeerX509Certificate()?.subjectAltName : undefined;
  call.respond(Buffer.from(names ?? "none"));
});
server.unary("/x.Y/Token", (call) => call.respond(Buffer.from(call.metadata("token") ?? "none")));
server.unary("/x.Y/Later", (call, message) => void setImmediate(() => call.respond(message)));
server.stream("/x.Y/Bidi", (call) => ({
  onMessage: (message) => call.send(message),
  onEnd: () => call.finish(Status.ok),
}));
server.stream("/x.Y/Count", (call) => ({ onMessage: () => count(call), onEnd: () => {} }));
server.stream("/x.Y/Early", (call) => {
  call.finish(Status.permissionDenied, "go away");
  return { onMessage: () => {}, onEnd: () => {} };
});

/** Sends 400 messages of 10,000 bytes, pausing while too much is unsent. */
function count(call: ServerCall): void {
  const message = Buffer.alloc(10_000);
  let sent = 0;
  const more = (): void => {
    while (sent < 400 && call.writableBytes() < 50_000) {
      message.writeUInt32BE(sent++);
      call.send(message);
    }
    if (sent === 400) call.finish(Status.ok);
  };
  call.onDrain = more;
  more();
}

before(async () => {
  ({ port } = await server.listen({ host: "127.0.0.1", port: 0 }));
  session = connect(`http://127.0.0.1:${port}`);
});

after(async () => {
  session.close();
  await server.close(0);
  http.close();
});

function open(on: ClientHttp2Session, path: string, headers: OutgoingHttpHeaders = {}): ClientHttp2Stream {
  return on.request({
    ":method": "POST",
    ":path": path,
    "content-type": "application/grpc",
    te: "trailers",
    ...headers,
  });
}

function frame(message: Uint8Array): Buffer {
  const bytes = Buffer.alloc(5 + message.length);
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, 5);
  return bytes;
}

interface Answer {
  readonly code: StatusCode;
  readonly message: string;
  readonly messages: Buffer[];
}

async function answer(stream: ClientHttp2Stream): Promise<Answer> {
  const chunks: Buffer[] = [];
  let status: unknown;
  let text: unknown;
  const take = (headers: Record<string, unknown>): void => {
    status = headers["grpc-status"] ?? status;
    text = headers["grpc-message"] ?? text;
  };
  stream.on("response", take);
  stream.on("trailers", take);
  stream.on("data", (chunk: Buffer) => chunks.push(chunk));
  await once(stream, "close");
  const messages: Buffer[] = [];
  let rest = Buffer.concat(chunks);
  while (rest.length > 0) {
    const end = 5 + rest.readUInt32BE(1);
    messages.push(rest.subarray(5, end));
    rest = rest.subarray(end);
  }
  const message = typeof text === "string" ? decodeURIComponent(text) : "";
  // A response without a status would be NaN, and no test expects that.
  return { code: Number(status) as StatusCode, message, messages };
}

function unary(path: string, message: Uint8Array, headers?: OutgoingHttpHeaders): Promise<Answer> {
  const stream = open(session, path, headers);
  stream.end(frame(message));
  return answer(stream);
}

test("a unary call gets its answer", async () => {
  const { code, messages } = await unary("/x.Y/Echo", Buffer.from("hello"));
  assert.equal(code, Status.ok);
  assert.deepEqual(messages.map(String), ["hello"]);
});

test("an empty message and a delayed answer are transferred", async () => {
  assert.deepEqual((await unary("/x.Y/Echo", Buffer.alloc(0))).messages, [Buffer.alloc(0)]);
  assert.equal((await unary("/x.Y/Later", Buffer.alloc(9))).messages[0]!.length, 9);
});

test("a message in many parts is joined", async () => {
  const message = Buffer.from(Array.from({ length: 300_000 }, (_, i) => i & 255));
  const stream = open(session, "/x.Y/Echo");
  const bytes = frame(message);
  for (let at = 0; at < 20; at++) stream.write(bytes.subarray(at, at + 1));
  for (let at = 20; at < bytes.length; at += 7001) stream.write(bytes.subarray(at, at + 7001));
  stream.end();
  assert.ok((await answer(stream)).messages[0]!.equals(message));
});

test("a response larger than every window arrives completely", async () => {
  const { code, messages } = await unary("/x.Y/Large", Buffer.alloc(1));
  assert.equal(code, Status.ok);
  assert.equal(messages[0]!.length, 3_000_000);
});

test("many concurrent calls each get their own answer", async () => {
  const calls = Array.from({ length: 2000 }, (_, i) => unary("/x.Y/Echo", Buffer.from(`${i}`)));
  const answers = await Promise.all(calls);
  answers.forEach(({ messages }, i) => assert.equal(String(messages[0]), `${i}`));
});

test("a status and its message arrive, percent-encoded", async () => {
  const { code, message } = await unary("/x.Y/Fail", Buffer.alloc(1));
  assert.equal(code, Status.failedPrecondition);
  assert.equal(message, "naïve: 100 %");
});

test("a handler that throws leads to INTERNAL, the error is reported, and the connection stays open", async () => {
  assert.equal((await unary("/x.Y/Throw", Buffer.alloc(1))).code, Status.internal);
  assert.equal(String(errors.pop()), "Error: a bug");
  assert.equal((await unary("/x.Y/Echo", Buffer.alloc(1))).code, Status.ok);
});

test("unknown methods and services are UNIMPLEMENTED", async () => {
  const { code, message } = await unary("/x.Y/Nope", Buffer.alloc(1));
  assert.equal(code, Status.unimplemented);
  assert.equal(message, "unknown method Nope for service x.Y");
  assert.equal((await unary("/x.Q/Nope", Buffer.alloc(1))).message, "unknown service x.Q");
});

test("a compressed request is UNIMPLEMENTED", async () => {
  const { code, message } = await unary("/x.Y/Echo", Buffer.alloc(1), { "grpc-encoding": "gzip" });
  assert.equal(code, Status.unimplemented);
  assert.equal(message, 'grpc: Decompressor is not installed for grpc-encoding "gzip"');
});

test("a request that is too large is RESOURCE_EXHAUSTED", async () => {
  const { code, message } = await unary("/x.Y/Echo", Buffer.alloc(1_000_001));
  assert.equal(code, Status.resourceExhausted);
  assert.equal(message, "grpc: received message larger than max (1000001 vs. 1000000)");
});

test("a unary call without a message, with half of one or with two is INTERNAL", async () => {
  for (const bytes of [
    Buffer.alloc(0),
    frame(Buffer.alloc(9)).subarray(0, 8),
    Buffer.concat([frame(Buffer.alloc(1)), frame(Buffer.alloc(1))]),
    Buffer.of(1, 0, 0, 0, 0),
  ]) {
    const stream = open(session, "/x.Y/Echo");
    stream.end(bytes);
    assert.equal((await answer(stream)).code, Status.internal);
  }
});

test("handlers can read metadata", async () => {
  const { messages } = await unary("/x.Y/Token", Buffer.alloc(1), { token: "ROOT.1" });
  assert.deepEqual(messages.map(String), ["ROOT.1"]);
});

test("a call past its deadline ends with DEADLINE_EXCEEDED, and the handler is notified", async () => {
  const cancellation = new Promise<void>((resolve) => (cancelled = resolve));
  const { code } = await unary("/x.Y/Never", Buffer.alloc(1), { "grpc-timeout": "30m" });
  assert.equal(code, Status.deadlineExceeded);
  await cancellation;
});

test("a malformed deadline is INTERNAL", async () => {
  const { code } = await unary("/x.Y/Echo", Buffer.alloc(1), { "grpc-timeout": "soon" });
  assert.equal(code, Status.internal);
});

test("a call that the client cancels is cancelled", async () => {
  const cancellation = new Promise<void>((resolve) => (cancelled = resolve));
  const stream = open(session, "/x.Y/Never");
  stream.on("error", () => {});
  stream.end(frame(Buffer.alloc(1)));
  await unary("/x.Y/Echo", Buffer.alloc(1));
  stream.close(constants.NGHTTP2_CANCEL);
  await cancellation;
  assert.equal(handled.at(-1), "/x.Y/Never 1");
});

test("a connection that breaks cancels its calls", async () => {
  const other = connect(`http://127.0.0.1:${port}`);
  other.on("error", () => {});
  const cancellation = new Promise<void>((resolve) => (cancelled = resolve));
  const stream = open(other, "/x.Y/Never");
  stream.on("error", () => {});
  stream.end(frame(Buffer.alloc(1)));
  const echo = open(other, "/x.Y/Echo");
  echo.end(frame(Buffer.alloc(1)));
  await answer(echo);
  other.destroy();
  await cancellation;
});

test("a stream in both directions echoes and ends", async () => {
  const stream = open(session, "/x.Y/Bidi");
  const result = answer(stream);
  for (let i = 0; i < 50; i++) stream.write(frame(Buffer.alloc(20_000, i)));
  stream.end();
  const { code, messages } = await result;
  assert.equal(code, Status.ok);
  assert.deepEqual(
    messages.map((message) => message[0]),
    Array.from({ length: 50 }, (_, i) => i),
  );
});

test("a long server stream respects the windows and preserves its order", async () => {
  const stream = open(session, "/x.Y/Count");
  stream.end(frame(Buffer.alloc(1)));
  const { code, messages } = await answer(stream);
  assert.equal(code, Status.ok);
  messages.forEach((message, i) => assert.equal(message.readUInt32BE(), i));
  assert.equal(messages.length, 400);
});

test("a stream may be refused before its first message", async () => {
  const { code, message } = await answer(open(session, "/x.Y/Early"));
  assert.equal(code, Status.permissionDenied);
  assert.equal(message, "go away");
});

test("the observer sees every call", () => {
  assert.ok(handled.includes("/x.Y/Echo 0"));
  assert.ok(handled.includes("/x.Y/Early 7"));
  assert.ok(handled.includes("/x.Y/Never 4"));
  assert.ok(!handled.some((line) => line.startsWith("/x.Y/Nope")));
  assert.ok(server.receivedBytes > 1_000_000 && server.sentBytes > 3_000_000);
});

test("HTTP/1.1 on the same port is passed to the host", async () => {
  assert.equal(await text(`http://127.0.0.1:${port}/version`), "plain /version");
});

test("HTTP/2 requests that are not gRPC are passed to the host", async () => {
  const stream = session.request({ ":method": "POST", ":path": "/v3/kv/put" });
  stream.end("body");
  const chunks: Buffer[] = [];
  for await (const chunk of stream) chunks.push(chunk as Buffer);
  assert.equal(Buffer.concat(chunks).toString(), "POST /v3/kv/put body");
});

test("HTTP/2 requests that are not gRPC get status 415 if the host has no handler", async () => {
  const strict = new GrpcServer();
  const address = await strict.listen({ host: "127.0.0.1", port: 0 });
  const other = connect(`http://127.0.0.1:${address.port}`);
  const [headers] = (await once(other.request({ ":path": "/" }), "response")) as [Record<string, unknown>];
  assert.equal(headers[":status"], 415);
  other.close();
  await strict.close(1000);
});

test("TLS selects h2 or http/1.1 by ALPN, and provides the verified client certificate", async () => {
  const options = { key, cert, ca, requestCert: true, rejectUnauthorized: false };
  const address = await server.listen({ host: "127.0.0.1", port: 0 }, options);
  const url = `https://localhost:${address.port}`;
  const ask = async (identity: object): Promise<string> => {
    const other = connect(url, { ca, ...identity });
    const stream = open(other, "/x.Y/Subject");
    stream.end(frame(Buffer.alloc(1)));
    const { messages } = await answer(stream);
    const large = open(other, "/x.Y/Large");
    large.end(frame(Buffer.alloc(1)));
    assert.equal((await answer(large)).messages[0]!.length, 3_000_000);
    other.close();
    return String(messages[0]);
  };
  assert.equal(await ask({}), "none");
  assert.equal(await ask({ key, cert }), "DNS:localhost, IP Address:127.0.0.1");
  assert.equal(await text(`${url}/health`), "plain /health");
});

test("TLS selects http/1.1 for clients such as curl, which offer both, if only that serves plain requests", async () => {
  const other = new GrpcServer({ onHttp1: (incoming, first) => http.accept(incoming, first) });
  const { port: at } = await other.listen({ host: "127.0.0.1", port: 0 }, { key, cert });
  const options = { ca, servername: "localhost", ALPNProtocols: ["h2", "http/1.1"] };
  const socket = tlsConnect(at, "127.0.0.1", options);
  await once(socket, "secureConnect");
  assert.equal(socket.alpnProtocol, "http/1.1");
  socket.destroy();
  await other.close(0);
});

function text(url: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const from = url.startsWith("https:") ? secureGet : get;
    const request = from(url, { ca, agent: false }, (response) => {
      let body = "";
      response.setEncoding("utf8");
      response.on("data", (chunk: string) => (body += chunk));
      response.on("end", () => resolve(body));
    });
    request.on("error", reject);
  });
}
