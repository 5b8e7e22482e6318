/** Routes HTTP upgrade requests, such as those for WebSocket, by the prefix of their path. */

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";

import { foreignHost } from "./origin.ts";

/**
 * Takes over the connection of an upgrade request. Pages of other sites can send such requests, so the function must
 * check the origin.
 */
export type AcceptUpgrade = (request: IncomingMessage, socket: Socket, head: Buffer) => void;

export interface UpgradeOptions {
  /** Returns the handlers by path, and is called for each request. `/a` matches `/a` and everything below it. */
  readonly upgrades: () => readonly (readonly [path: string, accept: AcceptUpgrade])[];
  /** Returns why some handlers are missing for now, or undefined if none is. Unknown paths then get status 503. */
  readonly outage?: () => string | undefined;
  /**
   * Returns the host names that requests may use, in addition to this server's IP addresses. It is called for each
   * request. By default any name is accepted, except on a loopback address.
   */
  readonly hostNames?: () => readonly string[];
}

export function upgradeRouter({ upgrades, outage, hostNames }: UpgradeOptions): AcceptUpgrade {
  return (request, socket, head) => {
    const [path = "/"] = (request.url ?? "/").split("?", 1);
    const found = upgrades().find(([start]) => path === start || path.startsWith(`${start}/`));
    if (found === undefined) {
      const reason = outage?.();
      if (reason !== undefined) return refuseUpgrade(socket, "503 Service Unavailable", reason);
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
