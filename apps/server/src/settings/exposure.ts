/**
 * Checks what other machines can do at a node's ports, and requires an explicit flag for any access without TLS or
 * certificates.
 */

import type { PeerTls } from "@quorate/host";
import { type Address, isLoopback } from "@quorate/net";
import type { Member } from "@quorate/service";
import { ServerError } from "@quorate/service/settings";

import { type Listeners, sharesPeerPort } from "../listeners.ts";
import type { ClientPortTls } from "../tls.ts";
import type { NodeSettings } from "./table.ts";

export interface Exposure extends Pick<NodeSettings, "host" | "insecure" | "allowAnonymous"> {
  readonly cluster: readonly Member[];
  readonly membership: "founder" | "joined" | "joining";
  readonly independence?: string | undefined;
  readonly clientTls: ClientPortTls | undefined;
  readonly peerTls: PeerTls | undefined;
  readonly hostTls?: object | undefined;
  readonly listeners?: Listeners | undefined;
  readonly peerListener?: Address | undefined;
}

/**
 * Refuses to serve other machines without certificates, unless a flag allows it.
 * @param source - Where the listen address was configured, for the error message.
 * @throws ServerError that names the missing flags.
 */
export function checkExposure(exposure: Exposure, source: string): void {
  const { host, insecure } = exposure;
  if (isLoopback(host) || insecure) return;
  const missing = [
    missingForClients(exposure),
    needsPeerTls(exposure) ? "--peer-cert-file, --peer-key-file and --peer-trusted-ca-file" : "",
  ].filter((flags) => flags !== "");
  if (missing.length === 0) return;
  const reason =
    `${source} is ${host}, which other machines can reach, and that needs TLS: ` +
    `give ${missing.join(", ")}, or --insecure to send everything unencrypted`;
  throw new ServerError({ code: "settings", reason });
}

function missingForClients({ clientTls, allowAnonymous }: Exposure): string {
  const clientCertificates =
    "--trusted-ca-file and --client-cert-auth (or --allow-anonymous to serve clients without certificates)";
  if (clientTls?.requireClientCertificate === true) return "";
  if (allowAnonymous) return clientTls === undefined ? "--cert-file and --key-file" : "";
  return clientTls === undefined ? `--cert-file, --key-file, ${clientCertificates}` : clientCertificates;
}

/**
 * Whether the node lacks peer certificates although it needs them. A single-node cluster has no peer connections, and
 * so needs none. The peer port of a node inside an application is checked with that node's options.
 */
function needsPeerTls({ peerTls, listeners, peerListener, membership, cluster, independence }: Exposure): boolean {
  if (independence !== undefined) return false;
  const isChecked = (peerTls ?? peerListener) !== undefined || listeners?.peerTls?.requestCert === true;
  return !isChecked && (membership !== "founder" || cluster.length > 1);
}

/**
 * Returns one warning for each thing that any host on the network is allowed to do at this node. The node logs the
 * warnings at each start.
 */
export function exposureWarnings(exposure: Exposure): readonly string[] {
  const { host, clientTls, hostTls } = exposure;
  const isForMembers = hostTls !== undefined && !sharesPeerPort(exposure);
  if (isLoopback(host) || isForMembers) return [];
  const reach = `every host that reaches ${host} can`;
  const warnings: string[] = [];
  if (clientTls?.requireClientCertificate !== true) {
    warnings.push(`clients need no certificate: ${reach} read and write all data`);
  }
  if (clientTls === undefined) {
    warnings.push("there is no TLS: passwords and the operator token are readable in the network");
  }
  if (needsPeerTls(exposure)) {
    warnings.push(`nodes need no certificate: ${reach} act as a member`);
  }
  return warnings;
}
