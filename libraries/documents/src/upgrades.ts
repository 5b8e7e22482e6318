/** Lets Quorate accept WebSockets on an application's HTTP server, next to the application's own WebSocket handlers. */

import type { IncomingMessage, Server } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";

const NOT_FOUND = "HTTP/1.1 404 Not Found\r\nConnection: close\r\n\r\n";

/** The `upgrade` listeners that this file has added, to tell them from the application's own. */
const fallbacks = new WeakSet<object>();

/**
 * Offers each WebSocket upgrade to `take` first. The server's own listeners see it only if `take` returns false.
 *
 * An ordinary listener would not be enough. Node calls every listener, and those of `ws` and of Fastify's plugin answer
 * or destroy each connection whose path they do not know. So this function wraps the server's `emit`, which also covers
 * listeners that are added later.
 *
 * @returns A function that ends the interception.
 */
export function interceptUpgrades(
  server: Pick<Server, "on" | "off" | "emit" | "listeners">,
  take: (request: IncomingMessage, socket: Socket, head: Buffer) => boolean,
): () => void {
  const emit: (event: string, ...values: unknown[]) => boolean = server.emit.bind(server);
  let isActive = true;
  server.emit = (event: string, ...values: unknown[]): boolean => {
    // The cast is safe, because these are the arguments of an HTTP server's `upgrade` event.
    if (isActive && event === "upgrade" && take(...(values as Parameters<typeof take>))) return true;
    return emit(event, ...values);
  };
  // Node emits `upgrade` only if there is a listener. This one refuses the paths that nobody else will answer.
  const fallback = (_request: IncomingMessage, socket: Duplex): void => {
    if (socket.writableEnded || !server.listeners("upgrade").every((each) => fallbacks.has(each))) return;
    socket.on("error", () => {}).end(NOT_FOUND, () => socket.destroy());
  };
  fallbacks.add(fallback);
  server.on("upgrade", fallback);
  return () => {
    // The wrapper stays in place, because somebody else may have wrapped `emit` since.
    isActive = false;
    server.off("upgrade", fallback);
  };
}
