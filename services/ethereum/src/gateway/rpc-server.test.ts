import assert from "node:assert/strict";
import { once } from "node:events";
import { test, type TestContext } from "node:test";

import { WebSocket } from "ws";

import { RpcServer, type RpcServerOptions } from "./rpc-server.ts";

/** Starts a server whose calls finish only when the test releases them. */
async function serve(t: TestContext) {
  const running: (() => void)[] = [];
  const answer = (text: string) => new Promise((resolve) => running.push(() => resolve(text)));
  // These stubs suffice, because calls other than subscriptions use nothing else.
  const options = { dispatcher: { answer }, client: {}, origins: [] } as unknown as RpcServerOptions;
  const server = new RpcServer(options);
  const { port } = await server.listen({ host: "127.0.0.1", port: 0 });
  t.after(() => server.close());
  const socket = new WebSocket(`ws://127.0.0.1:${port}`);
  await once(socket, "open");
  const post = () => fetch(`http://127.0.0.1:${port}`, { method: "POST", body: "1" });
  return { server, running, socket, post };
}

test("a server that stops answers its running calls, over HTTP and WebSocket", async (t) => {
  const { server, running, socket, post } = await serve(t);
  const response = post();
  const [message, end] = [once(socket, "message"), once(socket, "close")];
  socket.send("2");
  while (running.length < 2) await new Promise((resolve) => setImmediate(resolve));
  const closed = server.close(600_000);
  for (const release of running) release();
  assert.equal(await (await response).text(), "1");
  assert.equal(String(await message), "2,false");
  await Promise.all([end, closed]);
});

test("a server with a fault ends its connections, and rejects calls", async (t) => {
  const { server, socket, post } = await serve(t);
  server.setFault("the disk hangs");
  assert.equal(String(await once(socket, "close")), "1013,the disk hangs");
  assert.equal((await post()).status, 503);
});
