import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";

import { HttpParticipant } from "./http.ts";
import { isTemporary } from "./temporary.ts";

async function serve(t: TestContext, listener: http.RequestListener, queryMs: number = 5000): Promise<HttpParticipant> {
  const server = http.createServer(listener).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  // The cast is safe, because the server listens on a TCP port.
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return new HttpParticipant({ name: "billing", url, password: undefined, connections: 1, queryMs });
}

test("a redirect does not count as a prepare", async (t) => {
  const billing = await serve(t, ({ url }, response) => {
    if (url === "/login") response.end("{}");
    else response.writeHead(302, { Location: "/login" }).end();
  });
  const branch = await billing.begin("q.l.1.1");
  await assert.rejects(branch.prepare(), /billing: prepare failed: status 302/);
});

test("a connection that closes before the answer is a temporary error", async (t) => {
  const billing = await serve(t, (request) => {
    request.resume().on("end", () => request.socket.end());
  });
  const branch = await billing.begin("q.l.1.1");
  await assert.rejects(branch.prepare(), isTemporary);
});

test("a prepare that times out is a temporary error, and other requests are not", async (t) => {
  const billing = await serve(t, () => {}, 10);
  const branch = await billing.begin("q.l.1.1");
  await assert.rejects(branch.prepare(), isTemporary);
  // The error must not be temporary, because recovery would then skip the service's other branches.
  await assert.rejects(billing.settle("q.l.1.1", "aborted"), (error) => !isTemporary(error));
});

test("a rollback is left to recovery if the prepare may still arrive, but not after a refusal", async (t) => {
  let isRefusing = false;
  const billing = await serve(t, (request, response) => {
    if (request.url === "/v1/settle") response.end("{}");
    else if (isRefusing) response.writeHead(409).end();
    else request.resume().on("end", () => request.socket.end());
  });
  const [unanswered, refused] = [await billing.begin("q.l.1.1"), await billing.begin("q.l.1.2")];
  await assert.rejects(unanswered.prepare());
  await assert.rejects(unanswered.settle("aborted"), /may still prepare/);
  isRefusing = true;
  await assert.rejects(refused.prepare(), /status 409/);
  await refused.settle("aborted");
});

test("a service's list of commits is ignored for transactions that were not asked about", async (t) => {
  const billing = await serve(t, (_, response) => response.end('{"txs":["q.l.1.1","q.l.1.2"]}'));
  assert.deepEqual([...(await billing.committed(["q.l.1.2", "q.l.1.3"]))], ["q.l.1.2"]);
});

test("work is sent as it was when it was added", async (t) => {
  let body = "";
  const billing = await serve(t, (request, response) => {
    request.setEncoding("utf8").on("data", (chunk: string) => (body += chunk));
    request.on("end", () => response.end("{}"));
  });
  const branch = await billing.begin("q.l.1.1");
  for (const item = { line: 1 }; item.line <= 2; item.line++) branch.add(item);
  await branch.prepare();
  assert.deepEqual(JSON.parse(body), { tx: "q.l.1.1", work: [{ line: 1 }, { line: 2 }] });
});
