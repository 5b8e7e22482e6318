import assert from "node:assert/strict";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { test, type TestContext } from "node:test";

import { download } from "@quorate/server/client";

import { operate } from "./operate.ts";

/** Starts a fake node that gives the same response to every operation. */
async function node(t: TestContext, status: number, body: object): Promise<string> {
  const server = http.createServer((_request, response) => {
    response.writeHead(status, { "Content-Type": "application/json" });
    response.end(JSON.stringify(body));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const greet = (...endpoints: readonly string[]): Promise<unknown> =>
  operate({ endpoints, tls: undefined }, "/greet", { name: "n1" });

test("an operation is retried at the next node if one is down or unable; a rejection is final", async (t) => {
  const unable = await node(t, 503, { error: "no leader; it had no effect", code: "noLeader" });
  const starting = await node(t, 404, { error: "/greet does not exist", paths: [] });
  const refusing = await node(t, 409, { error: "n1 is a member already", code: "alreadyMember" });
  const able = await node(t, 200, { greeting: "hello, n1" });
  // Nothing listens on port 1, so connections to it are refused.
  const down = "127.0.0.1:1";
  assert.deepEqual(await greet(down, unable, starting, able), { greeting: "hello, n1" });
  await assert.rejects(greet(down, refusing, able), /^CliError: .*: n1 is a member already$/);
  const unknown = await node(t, 404, { error: "n1 is no member", code: "unknownMember" });
  await assert.rejects(greet(unknown, able), /n1 is no member/);
  await assert.rejects(greet(unable, down), /it had no effect/);
  await assert.rejects(greet(starting), /does not serve \/greet: is the service in --services/);
  await assert.rejects(greet(down), /no answer from .*connection refused/);
});

test("a download is retried at the next node if one does not reach a majority in time", async (t) => {
  const cutOff = await node(t, 504, { error: "no answer within 10000 ms", code: "timeout" });
  const endpoints = [cutOff, await node(t, 200, { saved: true })];
  const saved = await operate({ endpoints, tls: undefined }, "/backup", {}, (...request) => {
    return download(...request, json);
  });
  assert.deepEqual(saved, { saved: true });
});
