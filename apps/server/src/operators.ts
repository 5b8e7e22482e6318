/**
 * Which clients may change the cluster: its members, its leaders, its consensus protocols. The rule is
 * the same on every port:
 *
 * - with the certificate of an operator, where the node can check certificates;
 * - otherwise from the node's own machine only, and not through a proxy, unless the node runs with `--insecure`.
 *
 * With `--etcd-clients-are-operators` the etcd port also accepts every trusted certificate. If etcd
 * has users, that port requires the role root, too.
 */

import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

import { isIssuedTo, isLoopback } from "@quorate/net";

export interface OperatorRules {
  /** Whether the ports check clients' certificates. */
  readonly checksCertificates: boolean;
  /** DNS names in the certificates of operators. */
  readonly operators: readonly string[];
  /** Whether the node was started with `--insecure`. */
  readonly insecure: boolean;
}

/** Headers that proxies add to the requests of others. */
const FORWARDED = ["forwarded", "x-forwarded-for", "x-real-ip", "via"];

/** An `OperatorDenial` by these rules. */
export function denialOf(
  socket: Socket,
  header: (name: string) => unknown,
  { checksCertificates, operators, insecure }: OperatorRules,
): string | undefined {
  if (checksCertificates) {
    if (operators.some((name) => isCertified(socket, [name]))) return undefined;
    const names = operators.map((name) => `DNS:${name}`).join(" or ");
    return `only with a certificate for ${names}, signed by --trusted-ca-file`;
  }
  if (insecure) return undefined;
  if (isOnThisMachine(socket)) {
    const isForwarded = FORWARDED.some((name) => header(name) !== undefined);
    return isForwarded ? "not through a proxy: connect to the node itself" : undefined;
  }
  return "only from the node's own machine, or with --cert-file and --trusted-ca-file (or --insecure) on the node";
}

/** Whether a client has a certificate that a trusted authority has signed. */
export function isTrusted(socket: Socket): socket is TLSSocket {
  return socket instanceof TLSSocket && socket.authorized;
}

/** Whether a client has a trusted certificate for all of these names and IP addresses. */
export function isCertified(socket: Socket, hosts: readonly string[]): boolean {
  if (!isTrusted(socket) || hosts.length === 0) return false;
  const certificate = socket.getPeerX509Certificate();
  return hosts.every((host) => isIssuedTo(certificate, host));
}

/** A connection with the same source and target address is local to this machine. */
function isOnThisMachine({ remoteAddress = "", localAddress }: Socket): boolean {
  return isLoopback(remoteAddress.replace(/^::ffff:/, "")) || remoteAddress === localAddress;
}
