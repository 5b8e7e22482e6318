import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import { Worker } from "node:worker_threads";

import { JsonClient } from "./json-client.ts";

/** Source code of a worker that listens on a port but never accepts a connection. */
const ABSENT = `
  const { parentPort } = require("node:worker_threads");
  const server = require("node:net").createServer();
  server.listen({ host: "127.0.0.1", port: 0, backlog: 1 }, () => {
    parentPort.postMessage(server.address().port);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  });`;

test("a request to a node that accepts no connection fails in time", { timeout: 10_000 }, async (t) => {
  const worker = new Worker(ABSENT, { eval: true });
  t.after(() => worker.terminate());
  const [port] = (await once(worker, "message")) as [number];
  // Fill the listen backlog. The operating system completes a few connections on its own, and then no more.
  const sockets = Array.from({ length: 8 }, () => {
    return net.connect({ host: "127.0.0.1", port }).on("error", () => {});
  });
  t.after(() => {
    for (const socket of sockets) socket.destroy();
  });
  await once(sockets[0]!, "connect");
  const client = new JsonClient(undefined);
  t.after(() => client.close());
  await assert.rejects(client.send(`127.0.0.1:${port}`, "/", undefined, 50), /does not answer/);
});
