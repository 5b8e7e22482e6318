/** Finds a port for a server whose address others must know before it starts. */

import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";

/**
 * Returns a port that the operating system has chosen, and that nothing listens on. The port has just closed a
 * connection, which leaves it in the TCP state TIME_WAIT for a minute. Linux then gives it to no program that asks for
 * any free port, but a server that names it can still listen on it.
 */
export async function freePort(host: string): Promise<number> {
  const server = createServer((socket) => socket.destroy()).listen(0, host);
  await once(server, "listening");
  // The cast is safe because the server listens on TCP.
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => connect(port, host).on("error", resolve).on("close", resolve).resume());
  await once(server.close(), "close");
  return port;
}
