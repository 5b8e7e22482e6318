/**
 * Detects requests that a browser sends on behalf of another site's page.
 *
 * A page can send requests to any address, including this machine, but the browser adds the page's origin. With DNS
 * rebinding, the page's own name resolves to this server, so the origin matches. So a server only accepts requests for
 * its address, `localhost`, and the host names in its configuration. With TLS it accepts other names, too, except on
 * loopback, since the browser has compared name and certificate.
 */

import type { IncomingMessage } from "node:http";
import { isIP } from "node:net";
import { hostname } from "node:os";
import { TLSSocket } from "node:tls";

import { isLoopback } from "@quorate/net";

/**
 * Why a request is rejected; undefined for an accepted one.
 *
 * @param hostNames - Returns the names of this server. Undefined accepts every name beyond loopback, and there the machine's.
 */
export function foreignOrigin(
  request: IncomingMessage,
  hostNames: (() => readonly string[]) | undefined,
): string | undefined {
  const { host, origin } = request.headers;
  const isSame = origin === undefined || /^https?:\/\/(.*)$/.exec(origin)?.[1] === host;
  return (
    foreignHost(request, hostNames) ??
    (isSame ? undefined : "only requests from the same origin are allowed")
  );
}

/** Why a request is rejected because of the host that it names: the only protection against DNS rebinding. */
export function foreignHost(
  { headers: { host }, socket }: IncomingMessage,
  hostNames: (() => readonly string[]) | undefined,
): string | undefined {
  const local = (socket.localAddress ?? "").replace(/^::ffff:/, "");
  const isAnyName = !isLoopback(local) && (hostNames === undefined || socket instanceof TLSSocket);
  // Browsers always name a host.
  const isOwn = host === undefined || isAnyName || isOwnName(host, hostNames);
  return isOwn ? undefined : `"${host}" is not a configured name of this node; use its address`;
}

function isOwnName(host: string, hostNames: () => readonly string[] = () => [hostname()]): boolean {
  const name = host.replace(/:\d+$/, "").replaceAll(/[[\]]/g, "").toLowerCase();
  const isLocal = name === "localhost" || name.endsWith(".localhost") || isIP(name) !== 0;
  return isLocal || hostNames().some((each) => each.toLowerCase() === name);
}
