/**
 * Detects requests that a browser sends on behalf of another site's page.
 *
 * A page can send requests to any address, including this machine, but the browser adds the page's origin, which we
 * check. That does not stop DNS rebinding, where an attacker makes the page's own host name resolve to this server. So
 * we also check the `Host` header: it must be the server's address, `localhost`, or a configured name. With TLS, any
 * name is accepted, because the browser has checked it against the certificate. That exception does not apply on
 * loopback.
 */

import type { IncomingMessage } from "node:http";
import { isIP } from "node:net";
import { hostname } from "node:os";
import { TLSSocket } from "node:tls";

import { isLoopback, unmapped } from "@quorate/net";

/**
 * Returns the reason for rejecting a request from another origin or for a foreign host, or undefined if the request is
 * accepted.
 * @param hostNames - Returns this server's names. If it is undefined, a loopback address accepts the machine's host
 *   name, and any other address accepts every name.
 */
export function foreignOrigin(
  request: IncomingMessage,
  hostNames: (() => readonly string[]) | undefined,
): string | undefined {
  const { host, origin } = request.headers;
  const isSame = origin === undefined || /^https?:\/\/(.*)$/.exec(origin)?.[1] === host;
  return foreignHost(request, hostNames) ?? (isSame ? undefined : "only requests from the same origin are allowed");
}

/**
 * Returns the reason for rejecting a request whose `Host` header does not name this server, or undefined. This check is
 * the only protection against DNS rebinding.
 */
export function foreignHost(
  { headers: { host }, socket }: IncomingMessage,
  hostNames: (() => readonly string[]) | undefined,
): string | undefined {
  const local = unmapped(socket.localAddress);
  const isAnyName = !isLoopback(local) && (hostNames === undefined || socket instanceof TLSSocket);
  // A request without a `Host` header is safe, because browsers always send one.
  const isOwn = host === undefined || isAnyName || isOwnName(host, hostNames);
  return isOwn ? undefined : `"${host}" is not a configured name of this node; use its address`;
}

function isOwnName(host: string, hostNames: () => readonly string[] = () => [hostname()]): boolean {
  const name = host.replace(/:\d+$/, "").replaceAll(/[[\]]/g, "").toLowerCase();
  const isLocal = name === "localhost" || name.endsWith(".localhost") || isIP(name) !== 0;
  return isLocal || hostNames().some((each) => each.toLowerCase() === name);
}
