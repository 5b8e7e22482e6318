import { once } from "node:events";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";
import { WebSocket } from "ws";

import { startDocuments } from "../service.fixture.ts";

test("an invalid frame after a refusal ends only its connection", async (t) => {
  const { url } = await startDocuments(t);
  const socket = new WebSocket(`${url}/notes?schema=none`);
  // Send an invalid, unmasked frame before the client has read the server's refusal.
  socket.once("open", () => socket.send("x", { mask: false }));
  await once(socket, "close");
});

test("a shutdown ends the connection of a client that does not respond", async (t) => {
  const { url, server } = await startDocuments(t);
  const socket = new WebSocket(`${url}/notes`);
  t.after(() => socket.terminate());
  await once(socket, "open");
  await until(() => server.stats().connections === 1);
  socket.pause();
  await server.close(100);
  // Without our help, the WebSocket library would wait for the client's answer for 30 seconds.
  await until("the connection has ended", () => server.stats().connections === 0, 10_000);
});
