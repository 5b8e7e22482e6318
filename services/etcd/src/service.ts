import type { Service } from "@quorate/service";

import { type EtcdSettings, settings } from "./settings.ts";

/** etcd's API: keys with revisions, transactions, leases and watches. */
export const etcd: Service<EtcdSettings> = {
  name: "etcd",
  groupId: 1,
  isDefault: true,
  engines: ["raft", "paxos", "zab"],
  ports: [{ name: "etcd", offset: 2, description: "etcd clients" }],
  settings,
  load: () => import("./prepare.ts"),
};
