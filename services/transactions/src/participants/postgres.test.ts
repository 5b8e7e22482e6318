import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";

import { PostgresParticipant } from "./postgres.ts";

/** A message of the server, in the protocol of PostgreSQL. */
function message(type: string, body: string): Buffer {
  const bytes = Buffer.from(`${type}\0\0\0\0${body}`, "latin1");
  bytes.writeInt32BE(bytes.length - 1, 1);
  return bytes;
}

test("a server that fails right after the login does not end the process", async (t) => {
  const login = [message("R", "\0\0\0\0"), message("Z", "I")];
  const failure = message("E", "SFATAL\0C57P01\0Munexpected postmaster exit\0\0");
  const server = net.createServer((socket) => {
    socket.on("error", () => {}).once("data", () => socket.end(Buffer.concat([...login, failure])));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  // The server listens on TCP.
  const url = `postgres://bank@127.0.0.1:${(server.address() as net.AddressInfo).port}/bank`;
  const orders = new PostgresParticipant({ name: "orders", url, password: "", connections: 1 });
  t.after(() => orders.close());
  await assert.rejects(orders.inDoubt("l"), { name: "ParticipantError" });
});
