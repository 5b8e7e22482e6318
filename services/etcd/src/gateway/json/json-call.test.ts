import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { Writable } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";

import { type HttpRequest, type HttpResponse, Status } from "@quorate/grpc";
import { SharedBudget } from "@quorate/net";

import { JsonCall } from "./json-call.ts";
import { JSON_METHODS } from "./json-methods.ts";

const method = JSON_METHODS.get("kv/range")!;
/** The field `kvs` of a range's response, with one key. */
const PART = Buffer.of(0x12, 5, 0x0a, 3, 1, 2, 3);
const PARTS = 20;

/** Sends a message in parts, of which the first `sent` arrive before the call ends. Returns what was written. */
async function writesOf(memory: SharedBudget, sent: number): Promise<readonly string[]> {
  const writes: string[] = [];
  const write = (bytes: Buffer, _encoding: string, done: () => void): void => {
    writes.push(String(bytes));
    done();
  };
  const response: HttpResponse = Object.assign(new Writable({ write }), {
    headersSent: false,
    socket: null,
    writeHead: () => Object.assign(response, { headersSent: true }),
    flushHeaders() {},
  });
  const call = new JsonCall({} as HttpRequest, response, method, memory);
  call.beginMessage(PARTS * PART.length);
  for (let part = 0; part < sent; part++) call.sendPart(PART);
  call.finish(sent === PARTS ? Status.ok : Status.unavailable, "stopped");
  await once(response, "close");
  assert.equal(memory.used, 0);
  return writes;
}

test("a message is sent whole while there is memory for it, and otherwise in parts", async () => {
  const [whole, ...more] = await writesOf(new SharedBudget(10_000), PARTS);
  assert.deepEqual(more, []);
  const parts = await writesOf(new SharedBudget(200), PARTS);
  assert.ok(parts.length > 1);
  assert.equal(parts.join(""), whole);
});

test("an error replaces a message that was held back, and cuts off one that has begun", async () => {
  assert.deepEqual(await writesOf(new SharedBudget(10_000), 15), ['{"error":"stopped","message":"stopped","code":14}']);
  assert.doesNotMatch((await writesOf(new SharedBudget(200), 15)).join(""), /stopped/);
});

test("messages that are sent in the same tick get an HTTP chunk each", async (t) => {
  const server = createServer((request, response) => {
    const call = new JsonCall(request, response, JSON_METHODS.get("watch")!, new SharedBudget(10_000));
    call.send(new Uint8Array());
    call.send(new Uint8Array());
    call.finish(Status.ok);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
  socket.write("POST /v3/watch HTTP/1.1\r\nHost: etcd\r\nConnection: close\r\n\r\n");
  const chunk = 'e\r\n{"result":{}}\n\r\n';
  assert.ok((await text(socket)).endsWith(`\r\n\r\n${chunk}${chunk}0\r\n\r\n`));
});
