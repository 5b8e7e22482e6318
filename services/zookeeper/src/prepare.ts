/** The ZooKeeper service on a node: the replicated tree and its client port. */

import { type Address, isLoopback, type PortTls } from "@quorate/net";
import { heapBudget, type PreparedService, type ServiceHost, storeViews } from "@quorate/service";

import { ConfiguredPorts } from "./compat/configured-ports.ts";
import { withZooConfig } from "./compat/translate.ts";
import type { ZooConfig } from "./compat/zoo-config.ts";
import { Ensemble } from "./ensemble/ensemble.ts";
import { serverId } from "./ensemble/member-names.ts";
import { ManualReconfig, type ManualReconfigOptions } from "./ensemble/manual-reconfig.ts";
import { adminRoutes } from "./gateway/admin-routes.ts";
import { type ServerSettings, serverSettings, treeMemoryBytesOf } from "./gateway/server-settings.ts";
import { ZooKeeperServer } from "./gateway/server.ts";
import { LOG_SETTINGS } from "./log-settings.ts";
import { OFFER, offerRoute } from "./migration/adoption.ts";
import { MAX_COMMAND_BYTES, type ZooKeeperSettings } from "./settings.ts";
import { ZooKeeperStore } from "./state/store.ts";

/** What `quorate zookeeper` adds to the settings. */
export interface FromZooConfig extends Pick<ManualReconfigOptions, "lines" | "onFatal"> {
  /** The parsed `zoo.cfg`, which supplies the ports, servers and key stores. */
  readonly zooConfig: ZooConfig;
  /** TLS settings for the client ports. Their certificates may be renewed while the server runs. */
  readonly clientTls: PortTls | undefined;
}

export function prepare(
  host: ServiceHost,
  settings: ZooKeeperSettings & { readonly fromFile?: FromZooConfig },
): PreparedService {
  const { fromFile, zookeeperReconfig: allowsReconfig } = settings;
  const zooConfig = fromFile?.zooConfig;
  const groupLines = zooConfig?.groups?.lines ?? [];
  const store = new ZooKeeperStore();
  const log = { ...LOG_SETTINGS, ...host.group.log, hierarchy: zooConfig?.groups?.hierarchy };
  const group = host.node.replicate({
    ...host.group,
    log,
    replica: { ...host.group.replica, commandBytes: MAX_COMMAND_BYTES },
    machine: store,
    quotaBytes: settings.zookeeperBytes,
    memoryQuotaBytes: treeMemoryBytesOf(settings),
  });
  const ensemble = new Ensemble(host, group, store, {
    allowsReconfig,
    servers: zooConfig?.servers,
    groupLines,
    onChange: (configuration) => ports?.follow(configuration),
  });
  const options = { groupLines, allowsReconfig, login: zooConfig?.quorumTls?.login };
  const manual = fromFile?.lines.size ? new ManualReconfig(host, group, store, { ...fromFile, ...options }) : undefined;
  const own = settingsOn(host, settings, ensemble);
  const server = new ZooKeeperServer(group, store, zooConfig ? withZooConfig(own, zooConfig) : own);
  const ports: ConfiguredPorts | undefined =
    fromFile && new ConfiguredPorts(fromFile.zooConfig, host, server, fromFile.clientTls);
  server.observe(host.node.metrics.registry);
  const leaveHeap = heapBudget.add(() => store.memoryBytes);
  return {
    listen: async () => {
      const bound = await (ports?.listen() ?? listen(host, server));
      ensemble.start();
      manual?.start();
      return bound;
    },
    close: async (graceMs) => {
      leaveHeap();
      manual?.close();
      ensemble.close();
      await ports?.close();
      await server.close(graceMs);
    },
    reconfigure: (changes) => ensemble.change(changes),
    size: () => server.size(),
    views: storeViews(group.name, server.znodes),
    stats: () => {
      const { tree, sessions } = store;
      const clients = server.view.clients.size;
      return { nodes: tree.size, bytes: tree.bytes, sessions: sessions.size, clients };
    },
    // A `zoo.cfg` decides whether there is an AdminServer, and where.
    routes: zooConfig
      ? new Map(manual && [...manual.routes, [OFFER, offerRoute(zooConfig, store)]])
      : adminRoutes(server, "/commands", host.denialOf),
  };
}

export function machine(): ZooKeeperStore {
  return new ZooKeeperStore();
}

function settingsOn(
  { node, logger, dataDir, clock }: ServiceHost,
  settings: ZooKeeperSettings,
  ensemble: Ensemble,
): ServerSettings {
  return {
    ...serverSettings(node.name, settings),
    clock,
    warnings: node.warnings,
    logger,
    // The audit log has its own level, so that a quieter server log does not turn it off.
    auditLog: settings.zookeeperAudit ? logger.child({}, { level: "info" }) : undefined,
    dataDir,
    dataLogDir: dataDir,
    described: { maxClientCnxns: settings.zookeeperMaxConnectionsPerAddress, serverId: serverId(node.name) ?? 0 },
    log: () => node.metrics.log,
    sentSnapshots: () => node.metrics.sentSnapshots,
    links: () => node.metrics.traffic?.links,
    isMember: () => ensemble.isMember,
    reconfigure: (change, by) => ensemble.reconfigure(change, by),
  };
}

async function listen(
  { listenAt, tls, clientCertificates }: ServiceHost,
  server: ZooKeeperServer,
): Promise<Record<string, Address>> {
  const plain = listenAt("zookeeper");
  if (tls === undefined) return { zookeeper: await server.listen(plain) };
  const secure = { "zookeeper-tls": await server.listen(listenAt("zookeeper-tls"), tls) };
  if (clientCertificates === "required") return secure;
  // Unencrypted connections must not leave this machine.
  const host = isLoopback(plain.host) ? plain.host : "127.0.0.1";
  return { zookeeper: await server.listen({ ...plain, host }), ...secure };
}
