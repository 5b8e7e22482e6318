/**
 * What `--rejoin` needs besides the node itself, which replaces a lost disk over the connections between the members.
 *
 * Those connections require the id of the cluster. It usually follows from the settings, but after `quorate restore`
 * or `recover` the cluster has another token and perhaps other founders, which were stored only on the lost disk. So a
 * node without data asks the other members over HTTP, and joins their cluster if it is not that of its settings.
 */

import { pause } from "@quorate/calls";
import { clusterIdOf, type Node, rejectDirectory } from "@quorate/host";
import { formatAddress } from "@quorate/net";

import { fetchStatus, type RequestOptions } from "../http/requests.ts";
import type { CompleteSettings } from "../settings/node-settings.ts";
import { httpOf } from "./join.ts";

/** Interval at which an empty node asks again. */
const WATCH_MS = 2000;

/** Returns the addresses of the members that have data of a cluster with another id than the settings yield. */
export async function membersOfOtherCluster(
  { name, cluster, founders, clusterToken }: CompleteSettings,
  request: RequestOptions,
): Promise<readonly string[]> {
  const own = clusterIdOf(
    founders.map((founder) => founder.name),
    clusterToken,
  );
  const others = cluster.filter((member) => member.name !== name && member.port !== 0);
  const found = await Promise.all(
    others.map(async (member) => {
      const asked = await fetchStatus(httpOf(formatAddress(member)), request);
      if (asked.type !== "report" || asked.report.name !== member.name) return [];
      const { clusterId, groups } = asked.report;
      const hasData = groups.some(({ lastIndex }) => lastIndex > 0);
      return hasData && clusterId !== own ? [formatAddress(member)] : [];
    }),
  );
  return found.flat();
}

/**
 * Keeps asking for as long as a running node has no entries, because the others may have been unreachable at its start.
 *
 * @throws HostError `directoryRejected` if they belong to another cluster, which the next start then joins.
 */
export async function watchForOtherCluster(
  node: Node,
  settings: CompleteSettings,
  request: RequestOptions,
  signal: AbortSignal,
): Promise<void> {
  const isEmpty = (): boolean => {
    return !signal.aborted && node.groups.every((group) => group.status().lastIndex === 0);
  };
  for (await pause(WATCH_MS, { signal }); isEmpty(); await pause(WATCH_MS, { signal })) {
    const [member] = await membersOfOtherCluster(settings, request);
    if (member === undefined || !isEmpty()) continue;
    const reason = `it was created for a new cluster, but the member at ${member} has the data of an existing one`;
    throw rejectDirectory(settings.dataDir, reason);
  }
}
