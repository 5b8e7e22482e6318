import type { Service } from "@quorate/service";

import { KEYSPACE_PREFIX, MAX_KEYSPACES, settings, type TransactionsSettings } from "./settings.ts";

/** Atomic transactions across databases and key spaces. */
export const transactions: Service<TransactionsSettings> = {
  name: "transactions",
  groupId: 20,
  groupCount: 1 + MAX_KEYSPACES,
  namedGroups: { setting: "keyspaces", prefix: KEYSPACE_PREFIX },
  // Each name is fixed by its position, so that the list may grow at its end.
  fixedSettings: ({ keyspaces }) =>
    Object.fromEntries(keyspaces.map((name, i) => [`name ${i + 1} of --keyspaces`, name])),
  // A backup saves the ledger last, because its decisions must cover every transaction that has ended in a key space.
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
