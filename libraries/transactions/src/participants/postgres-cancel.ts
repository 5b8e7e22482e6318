/** Cancels a running statement in PostgreSQL. */

import { once } from "node:events";
import { connect, type Socket } from "node:net";

import type pg from "pg";

import { CANCEL_MS, destroyAfter } from "./participant.ts";

/** The number that marks a `CancelRequest` in PostgreSQL's protocol. */
const CANCEL_REQUEST = 80_877_102;

/** Sends a `CancelRequest` for a client's session, and resolves once the server has handled it. It needs no login. */
export async function cancelInPostgres(client: pg.Client): Promise<void> {
  // The driver's types omit the key that the server has given to this session.
  const { processID, secretKey } = client as unknown as { processID: number; secretKey: number };
  const request = Buffer.alloc(16);
  for (const [index, value] of [16, CANCEL_REQUEST, processID, secretKey].entries()) {
    request.writeInt32BE(value, 4 * index);
  }
  // Use the connection's IP address, because the host name may lead to several servers.
  const host = (client.connection.stream as Socket).remoteAddress ?? client.host;
  const socket = host.startsWith("/") ? connect(`${host}/.s.PGSQL.${client.port}`) : connect(client.port, host);
  const timer = destroyAfter(socket, CANCEL_MS);
  socket.resume().write(request);
  await once(socket, "close").finally(() => clearTimeout(timer));
}
