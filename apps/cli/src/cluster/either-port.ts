/**
 * Lets `--endpoints` name any port of a node. Some commands use the HTTP port and others the etcd port, and users
 * should not have to remember which.
 */

import os from "node:os";

import { formatAddress, isLoopback, parseAddress, resolver } from "@quorate/net";
import { isPostgresUrl } from "@quorate/postgres";
import { catalogue, HTTP, PEER } from "@quorate/server/settings";

import { CliError } from "../errors.ts";
import { type ClusterFlags, tlsOf } from "./endpoints.ts";

/** The ports that users see printed, and so may pass by mistake. */
const PRINTED = new Set([HTTP.name, PEER.name, "etcd", "zookeeper", "ethereum"]);
const PORTS = [HTTP, PEER, ...catalogue.flatMap(({ ports }) => ports)].filter(({ name }) => PRINTED.has(name));
/**
 * A port with this number or a higher one was probably chosen by the operating system. Its last digit then says nothing
 * about which of a node's ports it is.
 */
const FIRST_EPHEMERAL = 32_768;
const TIMEOUT_MS = 1500;

/**
 * Corrects a comma-separated list of endpoints. If an address names the wrong port of a Quorate node, it gets that
 * node's `wanted` port instead. All other addresses stay as they are.
 *
 * A node's ports are consecutive and usually begin at a multiple of ten, so the last digit suggests which port was
 * given. We ask the node for its addresses only if that is not the wanted port, so a correct address costs no request.
 * @throws ServerError for unusable certificate files.
 */
export async function withPort(wanted: "http" | "etcd", list: string, flags: ClusterFlags): Promise<string> {
  if (isPostgresUrl(list)) {
    if (wanted === "etcd") return list;
    throw new CliError({ code: "usage", reason: "this command needs the addresses of a cluster, not postgres://" });
  }
  // The commands that use the client library can speak ZooKeeper's protocol themselves.
  if (wanted === "etcd" && list.includes("zookeeper://")) return list;
  const name = list.includes("chubby://") ? HTTP.name : wanted;
  const corrected = list
    .replaceAll("zookeeper://", "")
    .split(",")
    .map(async (endpoint) => {
      const [, scheme = "", rest = ""] = /^(\w+:\/\/)?(.*?)\/?$/.exec(endpoint.trim()) ?? [];
      const { host, port } = parseAddress(rest) ?? { host: "", port: FIRST_EPHEMERAL };
      const given = PORTS.find(({ offset }) => offset === port % 10);
      if (port === 0 || port >= FIRST_EPHEMERAL || !given || given.name === name) return endpoint;
      const ports = await portsOfNode(host, port - given.offset, flags, list.includes("https://"));
      const right = ports.get(given.name) === port ? ports.get(name) : undefined;
      return right === undefined ? endpoint : scheme + formatAddress({ host, port: right });
    });
  return (await Promise.all(corrected)).join(",");
}

/**
 * Asks the node with this HTTP address for its port numbers by name.
 *
 * The map is empty if no node answers, or if the node runs elsewhere. With an SSH tunnel, `kubectl port-forward` or a
 * load balancer, the neighbouring port may lead to another cluster, and a command must never act on that one.
 */
async function portsOfNode(
  host: string,
  port: number,
  flags: ClusterFlags,
  isSecure: boolean,
): Promise<ReadonlyMap<string, number | undefined>> {
  const { fetchStatus } = await import("@quorate/server/client");
  const result = await fetchStatus(formatAddress({ host, port }), {
    timeoutMs: TIMEOUT_MS,
    tls: tlsOf(flags, isSecure),
  });
  if (result.type !== "report") return new Map();
  const own = result.report.members.find(({ name }) => name === result.report.name);
  const advertised = own && parseAddress(own.http);
  if (!own || advertised?.port !== port || !(await isSameMachine(host, advertised.host))) {
    return new Map();
  }
  const addresses = { ...own.services, http: own.http, peer: own.peer };
  return new Map(Object.entries<string>(addresses).map(([name, text]) => [name, parseAddress(text)?.port]));
}

/** Whether the host that the user gave is the one that a node reports as its own. */
async function isSameMachine(given: string, advertised: string): Promise<boolean> {
  if (given === advertised) return true;
  const lookUp = (host: string) => resolver.addressesOf(host).catch((): readonly string[] => []);
  const [ofGiven, ofNode] = await Promise.all([lookUp(given), lookUp(advertised)]);
  // A node that listens on all interfaces is also reached at localhost, as in `kubectl exec`.
  const interfaces = isLoopback(given) ? Object.values(os.networkInterfaces()) : [];
  const own = new Set(interfaces.flatMap((each) => each ?? []).map(({ address }) => address));
  return ofNode.some((address) => ofGiven.includes(address) || own.has(address));
}
