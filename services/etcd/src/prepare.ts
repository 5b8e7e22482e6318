/** The etcd service on a node: the replicated store and its gateway. */

import { TLSSocket } from "node:tls";

import { REPLICA_DEFAULTS } from "@quorate/consensus";
import { memberAddress } from "@quorate/host";
import { type Address, formatUrl, isTrusted, parseAddress } from "@quorate/net";
import { heapBudget, type Member, type PreparedService, type ServiceHost } from "@quorate/service";
import { reasonOf, ServerError } from "@quorate/service/settings";

import { readTokenOptions, type TokenOptions } from "./gateway/auth/token-options.ts";
import { foundingOf } from "./gateway/founders.ts";
import type { MemberUrls } from "./gateway/members.ts";
import type { Denials } from "./gateway/operator-gate.ts";
import { EtcdServer } from "./gateway/server.ts";
import { type EtcdSettings, type MemberSettings, memoryQuotaOf } from "./settings.ts";
import { EtcdStore } from "./state/store.ts";

export { importSnapshot } from "./snapshot/import.ts";

/** A generous upper bound for the bytes that a command adds to its request. */
const COMMAND_OVERHEAD = 1 << 20;

/** Sets up the etcd service on a node: creates the store, its replicated group and its gateway. */
export function prepare(host: ServiceHost, settings: MemberSettings): PreparedService {
  const { quotaBytes, etcdClientsAreOperators } = settings;
  const { node, clusterToken, changeMembers, founders } = host;
  const store = new EtcdStore();
  const group = node.replicate({
    ...host.group,
    machine: store,
    replica: {
      ...host.group.replica,
      commandBytes: Math.max(REPLICA_DEFAULTS.commandBytes, settings.maxRequestBytes + COMMAND_OVERHEAD),
    },
    quotaBytes,
    memoryQuotaBytes: memoryQuotaOf(settings),
  });
  const server = new EtcdServer({
    node,
    group,
    store,
    clock: host.clock,
    clusterToken,
    founding: () => foundingOf(node.clusterIdentity?.founders ?? founders, node.origin),
    urlsOf: (name, address) => {
      const place = memberAddress(address);
      const member = place ? { name, ...place } : host.members.find((each) => each.name === name);
      return member && urlsOf(member, host);
    },
    change: changeMembers,
    denials: denialsOf(host, etcdClientsAreOperators),
    electionMs: host.group.log?.electionMs,
    heartbeatMs: host.group.log?.heartbeatMs,
    settings,
    tokens: tokensOf(settings),
    registry: node.metrics.registry,
  });
  const leaveHeap = heapBudget.add(() => store.sizes().heap);
  return {
    listen: () => listen(server, host, settings),
    close: async (graceMs) => {
      leaveHeap();
      await server.close(graceMs);
    },
    clientUrls: settings.etcdAdvertiseUrls.map(formatUrl),
    alias: settings.member?.alias,
    alarms: () => [[group.name, server.alarms]],
    size: () => server.size,
    views: server.views,
    // An empty store is at revision 1, but so is one that has not applied its log yet.
    isUnused: () =>
      group.hasCaughtUp && store.revision === 1 && store.accounts.revision === 1 && store.sizes().leases === 0,
    stats: () => {
      const { keys, leases, live } = store.sizes();
      const { watchers, pending } = server.load;
      return { revision: store.revision, keys, leases, liveBytes: live, watchers, pending };
    },
  };
}

/**
 * Decides who may make administrative calls on etcd's port. etcd's clients cannot send Quorate's operator token. So
 * without client certificates, only etcd's own users and roles protect the store, as in etcd.
 *
 * Membership changes affect all services of the node, so etcd's clients may make them only if `clientsAreOperators` is
 * set.
 */
function denialsOf({ clientCertificates, denialOf }: ServiceHost, clientsAreOperators: boolean): Denials {
  if (clientCertificates !== "ignored") {
    const byCertificate: typeof denialOf = (client, header) => {
      // A listener without TLS has no certificates to check.
      const isAdmitted = isTrusted(client) || !(client instanceof TLSSocket);
      return clientsAreOperators && isAdmitted ? undefined : denialOf(client, header);
    };
    return { store: byCertificate, members: byCertificate };
  }
  if (clientsAreOperators) return {};
  const remedy = "use quorate members, or start the nodes with --etcd-clients-are-operators";
  return { members: (client, header) => denialOf(client, header) && `only with the operator token: ${remedy}` };
}

function urlsOf(member: Member, { node, tls, peersUseTls, addressOf }: ServiceHost): MemberUrls {
  const url = (port: string, isSecure: boolean): string => {
    return formatUrl({ ...parseAddress(addressOf(member, port))!, isSecure });
  };
  const announced = node.announced.clientUrls.get(member.name) ?? [];
  return {
    alias: node.announced.aliases.get(member.name) || undefined,
    clientUrls: announced.length > 0 ? announced : [url("etcd", tls !== undefined)],
    peerUrls: [url("peer", peersUseTls)],
  };
}

/**
 * Opens the service's ports, and returns their addresses by name.
 * @throws ListenError if an address is not available, or ServerError if the settings are inconsistent.
 */
async function listen(
  server: EtcdServer,
  { listenAt, tls }: ServiceHost,
  { member, etcdMetricsUrls }: MemberSettings,
): Promise<Readonly<Record<string, Address>>> {
  const bound: Record<string, Address> = {};
  for (const listener of member?.listeners ?? [listenAt("etcd")]) {
    const address = await server.listen(listener, tls);
    bound["etcd"] ??= address;
  }
  for (const listener of member?.httpListeners ?? []) {
    const address = await server.listenForHttp(listener, tls);
    bound["etcd-http"] ??= address;
  }
  for (const url of etcdMetricsUrls) {
    if (url.isSecure && tls === undefined) {
      const reason = `metrics at ${formatUrl(url)} need TLS for clients: --cert-file and --key-file`;
      throw new ServerError({ code: "settings", reason });
    }
    const address = await server.listenForMetrics(url, url.isSecure ? tls : undefined);
    bound["etcd-metrics"] ??= address;
  }
  return bound;
}

/**
 * Reads the token settings.
 * @throws ServerError if `--auth-token` is invalid.
 */
function tokensOf({ authToken, authTokenTtl }: EtcdSettings): TokenOptions {
  try {
    const options = readTokenOptions(authToken);
    return options.type === "simple" ? { ...options, ttlMs: authTokenTtl * 1000 } : options;
  } catch (error) {
    throw new ServerError({ code: "settings", reason: `--auth-token: ${reasonOf(error)}` });
  }
}

export function machine(): EtcdStore {
  return new EtcdStore();
}
