/**
 * Returns a random loopback address, so that each test cluster has its own. On Linux, every address 127.x.y.z belongs
 * to the machine itself.
 *
 * The cluster can use fixed ports there and reuse them after a restart, because no other process listens on that
 * address and outgoing connections take their ports from 127.0.0.1.
 */

import { randomInt } from "node:crypto";
import net from "node:net";

export function ownAddress(): string {
  return `127.${randomInt(1, 255)}.${randomInt(256)}.${randomInt(1, 255)}`;
}

/** The first node's first port. Each node has a block of `NODE_PORTS` consecutive ports. */
export const PORT_BASE = 7500;
export const NODE_PORTS = 20;

/** Listens on a port and closes every connection. */
export function occupy(host: string, port: number): Promise<net.Server> {
  return new Promise((resolve, reject) => {
    const server = net.createServer((socket) => socket.destroy());
    server.once("error", reject);
    server.listen({ port, host }, () => resolve(server));
  });
}

export function close(server: net.Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}
