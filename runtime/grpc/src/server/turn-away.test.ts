/** A client repeats a call that was turned away, so that must never happen to a call that may have had an effect. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { flag, frameType, Http2Code } from "../http2/protocol.ts";
import { grpcHeaders, prefixed, RawClient } from "../http2/raw-client.fixture.ts";
import type { Postponed, ServerCall } from "./call.ts";
import { GrpcServer, type GrpcServerOptions } from "./server.ts";

const KEEP = Buffer.from("keep");
const AWAY = Buffer.from("away");
const LATER = Buffer.from("later");

/** Connects to a server that turns away the calls with the message `AWAY`, and leaves all others unanswered. */
async function connect(t: TestContext, options: GrpcServerOptions = {}) {
  const kept: ServerCall[] = [];
  const server = new GrpcServer(options);
  const postponed: Postponed[] = [];
  server.unary("/x.Y/Echo", (call, message) => {
    if (AWAY.equals(message)) return void call.turnAway!("");
    if (LATER.equals(message)) postponed.push(call.postpone!()!);
    kept.push(call);
  });
  const client = await RawClient.open((await server.listen({ host: "127.0.0.1", port: 0 })).port);
  t.after(() => {
    client.destroy();
    return server.close(0);
  });
  return { client, kept, postponed };
}

test("a call cannot be turned away after its handler has returned", async (t) => {
  const { client, kept } = await connect(t);
  client.call(1, KEEP);
  await client.settle();
  assert.equal(kept[0]!.turnAway!(""), false);
});

test("the GOAWAY names the last processed call, which still gets its answer", async (t) => {
  const { client, kept } = await connect(t);
  client.call(1, KEEP);
  client.call(3, AWAY);
  assert.equal((await client.expect(frameType.goaway)).payload.readUInt32BE(), 1);
  kept[0]!.respond(KEEP);
  assert.equal((await client.response(1)).status, "0");
});

test("a call that a processed one has overtaken is refused by itself", async (t) => {
  const { client, kept } = await connect(t);
  client.headers(1, flag.endHeaders);
  client.call(3, KEEP);
  client.frame(frameType.data, flag.endStream, 1, prefixed(AWAY));
  assert.equal((await client.expect(frameType.goaway)).payload.readUInt32BE(), 3);
  kept[0]!.respond(KEEP);
  assert.equal(await client.expectReset(1), Http2Code.refusedStream);
});

test("a postponed call can be turned away until it is resumed", async (t) => {
  const { client, kept, postponed } = await connect(t);
  client.call(1, LATER);
  client.call(3, LATER);
  await client.expect(frameType.goaway);
  await client.settle();
  postponed[0]!.resume();
  assert.deepEqual([kept[0]!.turnAway!(""), kept[1]!.turnAway!("")], [false, true]);
  kept[0]!.respond(KEEP);
  assert.equal((await client.response(1)).status, "0");
});

test("a request that is not gRPC counts as processed, because its handler cannot turn it away", async (t) => {
  const { client } = await connect(t);
  const plain = grpcHeaders.map(([name, value]) => [name, name === "content-type" ? "text/plain" : value] as const);
  client.call(1, KEEP, plain);
  client.call(3, AWAY);
  assert.equal((await client.expect(frameType.goaway)).payload.readUInt32BE(), 1);
});

test("a connection that was admitted for a moment is asked to reconnect if no call comes", async (t) => {
  const { client } = await connect(t, { admit: (_socket, answer) => answer(500) });
  assert.equal((await client.expect(frameType.goaway)).payload.readUInt32BE(4), Http2Code.noError);
});
