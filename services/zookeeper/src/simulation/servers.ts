/** Exposes the parts of a simulated server to observers such as the lab's web page, which must not change them. */

import type { LogVocabulary, OrderedLog } from "@quorate/consensus";
import type { ServiceNode } from "@quorate/simulation";

import type { Watches } from "../gateway/watches.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import type { LockClient } from "./lock-client.ts";

interface Attached {
  /** The server's watches, or undefined until its gateway has started. */
  watches: Watches | undefined;
  /** All lock clients of the simulation, not only this server's. The list is empty unless `recipes=1`. */
  readonly clients: readonly LockClient[];
}

export interface Server extends Readonly<Attached> {
  readonly store: ZooKeeperStore;
  readonly role: OrderedLog<LogVocabulary>["role"];
}

/** The parts of a server that cannot be reached from its simulated node, keyed by the node's store. */
export const attached: WeakMap<ZooKeeperStore, Attached> = new WeakMap();

/**
 * Returns the parts of a simulated server.
 * @param process - A node of the `zookeeper` simulation.
 */
export function serverOf(process: unknown): Server {
  const { execution, log } = (process as ServiceNode).replica;
  const store = execution.machine as ZooKeeperStore;
  return { store, role: log.role, ...attached.get(store)! };
}
