/** The ZooKeeper service on a node: the replicated tree and its client port. */

import { readFileSync } from "node:fs";

import { isLoopback } from "@quorate/net";
import type { PreparedService, ServiceHost } from "@quorate/service";

import { adminRoutes } from "./gateway/admin-routes.ts";
import { heldLocks } from "./gateway/held-locks.ts";
import { ZooKeeperServer } from "./gateway/server.ts";
import { LOG_SETTINGS } from "./log-settings.ts";
import type { ZooKeeperSettings } from "./settings.ts";
import { ZooKeeperStore } from "./state/store.ts";

export function prepare(
  host: ServiceHost,
  { zookeeperSuperFile }: ZooKeeperSettings,
): PreparedService {
  const { node, tls, listenAt } = host;
  const store = new ZooKeeperStore();
  const log = { ...LOG_SETTINGS, ...host.group.log };
  const group = node.replicate({ ...host.group, log, machine: store });
  const superDigest =
    zookeeperSuperFile === "" ? "" : readFileSync(zookeeperSuperFile, "utf8").trim();
  const settings = {
    superDigest,
    warnings: node.warnings,
    logger: host.logger,
    dataDir: host.dataDir,
    dataLogDir: host.dataDir,
    log: () => node.metrics.log,
    links: () => node.metrics.traffic?.links,
  };
  const server = new ZooKeeperServer(node.name, group, store, settings);
  server.observe(node.metrics.registry);
  return {
    listen: async () => {
      const plain = listenAt("zookeeper");
      if (tls === undefined) return { zookeeper: await server.listen(plain) };
      // With certificates, unencrypted clients are accepted from this machine only.
      const host = isLoopback(plain.host) ? plain.host : "127.0.0.1";
      const zookeeper = await server.listen({ ...plain, host });
      return { zookeeper, "zookeeper-tls": await server.listen(listenAt("zookeeper-tls"), tls) };
    },
    close: (graceMs) => server.close(graceMs),
    locks: () => heldLocks(store.tree),
    stats: () => {
      const { tree, sessions } = store;
      const clients = server.view.clients.size;
      return { nodes: tree.size, bytes: tree.bytes, sessions: sessions.size, clients };
    },
    routes: adminRoutes(server),
  };
}

export function machine(): ZooKeeperStore {
  return new ZooKeeperStore();
}
