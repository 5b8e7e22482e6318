import type { Service } from "@quorate/service";

import { KEYSPACE_PREFIX, MAX_KEYSPACES, settings, type TransactionsSettings } from "./settings.ts";

/** Atomic transactions across databases and key spaces. */
export const transactions: Service<TransactionsSettings> = {
  name: "transactions",
  groupId: 20,
  groupCount: 1 + MAX_KEYSPACES,
  namedGroups: { setting: "keyspaces", prefix: KEYSPACE_PREFIX },
  // A key space's name must never change once it is set. Each position in the list is fixed separately, so that new key
  // spaces can be appended.
  fixedSettings: ({ keyspaces }) =>
    Object.fromEntries(keyspaces.map((name, i) => [`name ${i + 1} of --keyspaces`, name])),
  // A backup saves the commit decisions after the key spaces. So if a transaction has ended in a saved key space, its
  // decision is in the backup too.
  isSavedLast: true,
  engines: ["raft", "paxos", "zab"],
  ports: [
    {
      name: "keyspaces",
      offset: 12,
      count: MAX_KEYSPACES,
      description: "etcd clients of the first of --keyspaces; the others follow",
    },
  ],
  settings,
  load: () => import("./prepare.ts"),
};
