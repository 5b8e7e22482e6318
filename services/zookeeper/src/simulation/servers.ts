/** The parts of a simulated server, for observers such as the lab's page. They must not change them. */

import type { LogVocabulary, OrderedLog } from "@quorate/consensus";
import type { ServiceNode } from "@quorate/simulation";

import type { Watches } from "../gateway/watches.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import type { LockClient } from "./lock-client.ts";

interface Attached {
  /** Undefined until the gateway has started. */
  watches: Watches | undefined;
  /** The same on all servers. There are none without `recipes=1`. */
  readonly clients: readonly LockClient[];
}

export interface Server extends Readonly<Attached> {
  readonly store: ZooKeeperStore;
  readonly role: OrderedLog<LogVocabulary>["role"];
}

/** The parts that a node has no reference to, by its store. */
export const attached: WeakMap<ZooKeeperStore, Attached> = new WeakMap();

/** @param process - A node of the subject `zookeeper`. */
export function serverOf(process: unknown): Server {
  const { execution, log } = (process as ServiceNode).replica;
  const store = execution.machine as ZooKeeperStore;
  return { store, role: log.role, ...attached.get(store)! };
}
