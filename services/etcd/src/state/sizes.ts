/** The size of a store, in memory and on disk. It differs between replicas, which remove history at different times. */

import type { Keyspace } from "./keyspace.ts";

/** A store's counts of keys and leases, and its sizes in bytes. */
export interface StoreSizes {
  /** Number of existing keys. */
  readonly keys: number;
  readonly leases: number;
  /** Size of existing keys and values. */
  readonly live: number;
  /** Estimated memory for keys and leases in the heap of the process. */
  readonly heap: number;
  /** Estimated memory for all versions of all keys, including `heap`. */
  readonly memory: number;
  /** The whole size of the store: `memory` plus the large values on disk. */
  readonly total: number;
  /** The estimated parts of `memory` and of `total` that are history, which compaction can free. */
  readonly historyMemory: number;
  readonly historyTotal: number;
}

/** Computes the sizes. This is cheap, because it reads only counters. */
export function sizesOf(keyspace: Keyspace): StoreSizes {
  const { tree, keys, leases, log, liveBytes, values } = keyspace;
  const heap = tree.footprint + leases.footprint;
  const total = log.footprint + keys.footprint + heap + log.storedBytes;
  const memory = values.file === undefined ? total : total - log.storedBytes;
  const historyTotal = log.supersededFootprint + log.supersededBytes;
  const historyMemory = values.file === undefined ? historyTotal : log.supersededFootprint;
  return { keys: tree.live, leases: leases.size, live: liveBytes, heap, memory, total, historyMemory, historyTotal };
}
