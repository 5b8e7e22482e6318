/**
 * An address of this machine for each cluster of a test. Its ports can be fixed and reused after a
 * restart: no other process listens there, and outgoing connections use ports of 127.0.0.1. On
 * Linux all addresses 127.x.y.z belong to the machine itself.
 */

import { randomInt } from "node:crypto";
import net from "node:net";

export function ownAddress(): string {
  return `127.${randomInt(1, 255)}.${randomInt(256)}.${randomInt(1, 255)}`;
}

/** The first port of the first node, and the number of ports of each. */
export const PORT_BASE = 7000;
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
