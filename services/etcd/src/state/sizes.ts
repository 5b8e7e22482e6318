/** The size of a store, in memory and on disk. It differs between replicas, which remove history at different times. */

import type { Keyspace } from "./keyspace.ts";

/** Bytes and counts. */
export interface StoreSizes {
  /** Number of existing keys. */
  readonly keys: number;
  readonly leases: number;
  /** Size of existing keys and values. */
  readonly live: number;
  /** Estimated memory for keys, leases and prepared transactions in the heap of the process. */
  readonly heap: number;
  /** Estimated memory for all versions, with `heap`. */
  readonly memory: number;
  /** The same, and the values on disk. */
  readonly total: number;
}

/** Reads only counters. */
export function sizesOf(keyspace: Keyspace): StoreSizes {
  const { tree, keys, leases, log, liveBytes, prepared, values } = keyspace;
  const heap = tree.footprint + leases.footprint + prepared.footprint;
  const total = log.footprint + keys.footprint + heap + log.storedBytes;
  const memory = values.file === undefined ? total : total - log.storedBytes;
  return { keys: tree.live, leases: leases.size, live: liveBytes, heap, memory, total };
}

/** {@link StoreSizes.total}, and the free space in the file of values. */
export function allocatedBytes(keyspace: Keyspace): number {
  const { memory, total } = sizesOf(keyspace);
  // The last values may not be in the file yet.
  return Math.max(total, memory + keyspace.values.sizes().diskBytes);
}
