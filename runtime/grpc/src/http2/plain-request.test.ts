import assert from "node:assert/strict";
import { once } from "node:events";
import { type ClientHttp2Session, connect } from "node:http2";
import { pipeline } from "node:stream/promises";
import { after, before, test } from "node:test";
import { GrpcServer } from "../server/server.ts";
import type { HttpRequest, HttpResponse } from "./plain-request.ts";

const errors: unknown[] = [];
let handle: (request: HttpRequest, response: HttpResponse) => void | Promise<void> = () => {};
const server = new GrpcServer({
  onError: (error) => errors.push(error),
  onHttpRequest: (request, response) => handle(request, response),
});
let session: ClientHttp2Session;

before(async () => {
  const { port } = await server.listen({ host: "127.0.0.1", port: 0 });
  session = connect(`http://127.0.0.1:${port}`);
});

after(async () => {
  session.close();
  await server.close(0);
});

async function post(body: Buffer): Promise<[status: unknown, body: string]> {
  const stream = session.request({ ":method": "POST", ":path": "/p?q", "x-name": "value" });
  stream.end(body);
  const [headers] = (await once(stream, "response")) as [Record<string, unknown>];
  const chunks: Buffer[] = [];
  for await (const chunk of stream) chunks.push(chunk as Buffer);
  return [headers[":status"], Buffer.concat(chunks).toString()];
}

test("a request and its response are streamed beyond the windows of HTTP/2", async () => {
  handle = async (request, response) => {
    const { method, url, headers } = request;
    response.writeHead(201, {}).write(`${method} ${url} ${String(headers["x-name"])} `);
    await pipeline(request, response);
  };
  const sent = "x".repeat(3 << 20);
  const [status, body] = await post(Buffer.from(sent));
  assert.equal(status, 201);
  assert.ok(body === `POST /p?q value ${sent}`);
});

test("a handler that throws resets its request, and the error is reported", async () => {
  handle = () => {
    throw new Error("a bug");
  };
  await assert.rejects(post(Buffer.alloc(0)), /NGHTTP2_INTERNAL_ERROR/);
  assert.equal(String(errors.pop()), "Error: a bug");
});

test("the response to a request that the client resets is closed", async () => {
  const stream = session.request({ ":path": "/" });
  stream.on("error", () => {});
  const closed = new Promise<void>((resolve) => {
    handle = (_request, response) => {
      response.writeHead(200, {}).once("close", resolve).write("first");
    };
  });
  await once(stream, "data");
  stream.close(8);
  await closed;
  assert.deepEqual(errors, []);
});
