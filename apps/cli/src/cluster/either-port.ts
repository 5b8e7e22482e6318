/**
 * Lets `--endpoints` name any port of a node. Some commands use the HTTP port and others the etcd port, and users should
 * not have to remember which.
 */

import { formatAddress, parseAddress } from "@quorate/net";
import { catalogue, HTTP, PEER } from "@quorate/server/settings";

import { type ClusterFlags, tlsOf } from "./endpoints.ts";

/** The ports that users see printed, and so may pass by mistake. */
const PRINTED = new Set([HTTP.name, PEER.name, "etcd", "zookeeper", "ethereum"]);
const PORTS = [HTTP, PEER, ...catalogue.flatMap(({ ports }) => ports)].filter(({ name }) =>
  PRINTED.has(name),
);
/** Ports from this one on were probably chosen by the system, and belong to no block. */
const FIRST_EPHEMERAL = 32_768;
const TIMEOUT_MS = 1500;

/**
 * Replaces each address in a list that belongs to another port of a Quorate node with that node's port `wanted`. All
 * other addresses stay as they are.
 *
 * A node's ports are consecutive and usually begin at a multiple of ten, so the last digit suggests which port was given.
 * If that is not the wanted one, we ask the node for its addresses. A right address therefore costs no request.
 * @throws ServerError for unusable certificate files.
 */
export async function withPort(
  wanted: "http" | "etcd",
  list: string,
  flags: ClusterFlags,
): Promise<string> {
  if (list.includes("zookeeper://")) return list;
  const name = list.includes("chubby://") ? HTTP.name : wanted;
  const corrected = list.split(",").map(async (endpoint) => {
    const [, scheme = "", rest = ""] = /^(\w+:\/\/)?(.*?)\/?$/.exec(endpoint.trim()) ?? [];
    const { host, port } = parseAddress(rest) ?? { host: "", port: FIRST_EPHEMERAL };
    const given = PORTS.find(({ offset }) => offset === port % 10);
    if (port === 0 || port >= FIRST_EPHEMERAL || !given || given.name === name) return endpoint;
    const http = formatAddress({ host, port: port - given.offset });
    const ports = await portsOfNode(http, flags, list.includes("https://"));
    const right = ports.get(given.name) === port ? ports.get(name) : undefined;
    return right === undefined ? endpoint : scheme + formatAddress({ host, port: right });
  });
  return (await Promise.all(corrected)).join(",");
}

/** Asks a node for its port numbers by name. The map is empty if no node answers at this HTTP address. */
async function portsOfNode(
  endpoint: string,
  flags: ClusterFlags,
  isSecure: boolean,
): Promise<ReadonlyMap<string, number | undefined>> {
  const { fetchStatus } = await import("@quorate/server/client");
  const result = await fetchStatus(endpoint, {
    timeoutMs: TIMEOUT_MS,
    tls: tlsOf(flags, isSecure),
  });
  if (result.type !== "report") return new Map();
  const own = result.report.members.find(({ name }) => name === result.report.name);
  const addresses = own ? { ...own.services, http: own.http, peer: own.peer } : {};
  return new Map(
    Object.entries<string>(addresses).map(([name, text]) => [name, parseAddress(text)?.port]),
  );
}
