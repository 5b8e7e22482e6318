import type { Service } from "@quorate/service";

import { GROUP, settings, type ZooKeeperSettings } from "./settings.ts";

/** ZooKeeper's client protocol: a tree of nodes with sessions and watches. */
export const zookeeper: Service<ZooKeeperSettings> = {
  ...GROUP,
  engines: ["zab", "raft", "paxos"],
  ports: [
    { name: "zookeeper", offset: 3, description: "ZooKeeper clients" },
    { name: "zookeeper-tls", offset: 8, description: "ZooKeeper clients, if there are certificates" },
  ],
  settings,
  load: () => import("./prepare.ts"),
};
