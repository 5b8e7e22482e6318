/** Routes requests for another protocol, such as WebSocket, by the beginning of their path. */

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";

import { foreignHost } from "./origin.ts";

/** Takes over a connection. Pages of other sites can send such requests: the function checks their origin. */
export type AcceptUpgrade = (request: IncomingMessage, socket: Socket, head: Buffer) => void;

export interface UpgradeOptions {
  /** By path: `/a` stands for `/a` and everything below it. Read for each request. */
  readonly upgrades: () => readonly (readonly [path: string, accept: AcceptUpgrade])[];
  /** Names of this server besides its addresses; read for each request. Default: any, but on loopback. */
  readonly hostNames?: () => readonly string[];
}

export function upgradeRouter({ upgrades, hostNames }: UpgradeOptions): AcceptUpgrade {
  return (request, socket, head) => {
    const [path = "/"] = (request.url ?? "/").split("?", 1);
    const found = upgrades().find(([start]) => path === start || path.startsWith(`${start}/`));
    if (found === undefined) {
      const paths = upgrades()
        .map(([start]) => start)
        .join(" ");
      return refuseUpgrade(
        socket,
        "404 Not Found",
        `${path} does not accept WebSocket connections; paths that do: ${paths || "none"}`,
      );
    }
    const fault = foreignHost(request, hostNames);
    if (fault !== undefined) return refuseUpgrade(socket, "403 Forbidden", fault);
    found[1](request, socket, head);
  };
}

export function refuseUpgrade(socket: Socket, status: string, reason: string): void {
  socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\n\r\n${reason}\n`);
}
