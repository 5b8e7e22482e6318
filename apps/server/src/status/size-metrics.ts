/** The size of each group's state in memory and on disk, and its quotas, as metrics. */

import type { Node } from "@quorate/host";
import { type Report, SampledMetrics } from "@quorate/net/metrics";
import type { StateSize } from "@quorate/service";

const GAUGES: readonly (readonly [string, string, (size: StateSize) => number])[] = [
  ["bytes", "Size of the state, in memory and on disk.", (size) => size.bytes],
  ["quota_bytes", "Size of the state at which writes are rejected.", (size) => size.maxBytes],
  ["memory_bytes", "Size of the state in memory.", (size) => size.memoryBytes ?? size.bytes],
  [
    "memory_quota_bytes",
    "Size of the state in memory at which writes are rejected.",
    (size) => size.maxMemoryBytes ?? size.maxBytes,
  ],
];

/**
 * Registers the gauges for the groups' sizes and quotas.
 * @param sizes - Returns the size of each group's state, by group name.
 */
export function observeSizes({ metrics: { registry } }: Node, sizes: () => ReadonlyMap<string, StateSize>): void {
  const metrics = new SampledMetrics(registry);
  for (const [name, help, valueOf] of GAUGES) {
    const read = (report: Report): void => {
      for (const [group, size] of sizes()) report(valueOf(size), { group });
    };
    metrics.gauge(`quorate_state_${name}`, help, read, ["group"]);
  }
}
