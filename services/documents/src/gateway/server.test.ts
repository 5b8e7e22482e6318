import { once } from "node:events";
import { test } from "node:test";

import { WebSocket } from "ws";

import { startDocuments } from "../service.fixture.ts";

test("an invalid frame after a refusal ends only its connection", async (t) => {
  const { url } = await startDocuments(t);
  const socket = new WebSocket(`${url}/notes?schema=none`);
  // Send an invalid, unmasked frame before the client has read the server's refusal.
  socket.once("open", () => socket.send("x", { mask: false }));
  await once(socket, "close");
});
