/**
 * Measures a gRPC server's CPU time for a unary call with a 12-byte response. It compares three servers: our own HTTP/2
 * implementation, a handler on `node:http2`, and `@grpc/grpc-js` (decision 0005). Each runs in its own process, with
 * 256 calls in flight on 8 connections.
 */

import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import http2 from "node:http2";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";

import { type handleUnaryCall, Server, ServerCredentials } from "@grpc/grpc-js";
import { GrpcServer } from "@quorate/grpc";

import { report, type Row } from "../report.ts";
import { runLoad } from "./h2-load.ts";

const host = "127.0.0.1";
const path = "/bench.Echo/Call";
const RESPONSE = Buffer.alloc(12);

/** Functions that start each kind of server and resolve to its port. */
const SERVERS: Readonly<Record<string, () => Promise<number>>> = {
  async "@quorate/grpc"() {
    const server = new GrpcServer({});
    server.unary(path, (call) => call.respond(RESPONSE));
    return (await server.listen({ host, port: 0 })).port;
  },
  async "node:http2"() {
    const framed = Buffer.concat([Buffer.of(0, 0, 0, 0, RESPONSE.length), RESPONSE]);
    const server = http2.createServer().on("stream", (stream: http2.ServerHttp2Stream) => {
      // Ignore stream errors, because the load generator stops by closing its connections.
      stream.on("error", () => {});
      stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
      stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
      stream.resume().end(framed);
    });
    await once(server.listen(0, host), "listening");
    return (server.address() as AddressInfo).port;
  },
  "@grpc/grpc-js"() {
    const server = new Server();
    const same = (bytes: Buffer): Buffer => bytes;
    const handler: handleUnaryCall<Buffer, Buffer> = (_call, respond) => respond(null, RESPONSE);
    server.register(path, handler, same, same, "unary");
    return promisify(server.bindAsync.bind(server))(`${host}:0`, ServerCredentials.createInsecure());
  },
};

async function measure(server: string): Promise<Row> {
  const child = fork(import.meta.filename, [server]);
  const receive = async (): Promise<number> => Number((await once(child, "message"))[0]);
  const load = { host, port: await receive(), path, request: RESPONSE, clients: 256 };
  // Lets V8 optimize the server.
  await runLoad({ ...load, durationMs: 3000 });
  child.send("usage");
  const before = await receive();
  const { calls, errors } = await runLoad({ ...load, durationMs: 5000 });
  child.send("usage");
  const used = (await receive()) - before;
  child.disconnect();
  assert.equal(errors, 0);
  return { server, calls, "µs per call": (used / calls).toFixed(1) };
}

const serve = SERVERS[process.argv[2] ?? ""];
if (serve === undefined) {
  const rows: Row[] = [];
  for (const server of Object.keys(SERVERS)) rows.push(await measure(server));
  report("processor time of gRPC servers", rows);
} else {
  process.on("disconnect", () => process.exit());
  process.on("message", () => {
    const { user, system } = process.cpuUsage();
    process.send!(user + system);
  });
  process.send!(await serve());
}
