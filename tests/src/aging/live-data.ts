/** The constant data with which the services are aged. */

import { randomBytes } from "node:crypto";

import type { Quorate } from "quorate";

import type { Cluster } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

/** The live data is 6 MB, in 120 large values. Each period overwrites 1 MB of it. */
export const KEYS = 120;
export const KEYS_PER_STEP = 4;
export const VALUE: string = randomBytes(37_500).toString("base64");
/** With these quotas, etcd has room for the history of about one period. */
export const QUOTAS: readonly string[] = ["--quota-bytes", "9400000", "--quota-memory-bytes", "1000000"];

/**
 * Waits until every member has discarded enough of etcd's history to use less than three quarters of its quota.
 *
 * Members discard history in the background. Without this wait, the test's writes could outrun them on a busy machine.
 * The file of large values would then grow and keep its new size, and the test would mistake that for a leak.
 */
export async function historyIsDiscarded(cluster: Cluster): Promise<void> {
  for (const name of cluster.names) {
    await until(`${name} has discarded its history`, async () => {
      const { bytes, maxBytes } = (await cluster.status(name)).groups.find((group) => group.name === "etcd")!.size!;
      return bytes < 0.75 * maxBytes;
    });
  }
}

export function together(count: number, action: (index: number) => Promise<unknown>): Promise<unknown> {
  return Promise.all(Array.from({ length: count }, (_, index) => action(index)));
}

export async function writeLiveData(q: Quorate): Promise<void> {
  for (let key = 0; key < KEYS; key++) await q.put(`large/${key}`, VALUE);
}
