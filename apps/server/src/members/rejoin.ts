/**
 * Finds the right cluster for a node that has lost its disk and starts with `--rejoin`. `Node` then does the actual
 * rejoin, over the peer connections.
 *
 * To connect to its peers, a node needs the cluster's id, which it usually computes from its settings. But `quorate
 * restore` and `recover` give a cluster a new id, and the node had stored that only on the lost disk. So a node without
 * data asks the other members for their cluster id over HTTP. If that id differs from the computed one, the node joins
 * their cluster.
 */

import { pause } from "@quorate/calls";
import { clusterIdOf, type Node, rejectDirectory } from "@quorate/host";
import { formatAddress } from "@quorate/net";

import { fetchStatus, type RequestOptions } from "../http/requests.ts";
import type { CompleteSettings } from "../settings/node-settings.ts";
import { httpOf } from "./join.ts";

/** While a running node has no log entries, it asks the other members for their cluster id at this interval. */
const WATCH_MS = 2000;

/**
 * Computes the cluster id from this node's settings, and returns the addresses of the members whose data has a
 * different cluster id.
 */
export async function membersOfOtherCluster(
  { name, cluster, founders, clusterToken, peerListener }: CompleteSettings,
  request: RequestOptions,
): Promise<readonly string[]> {
  const own = clusterIdOf(
    founders.map((founder) => founder.name),
    clusterToken,
  );
  const others = cluster.filter((member) => member.name !== name && member.port !== 0);
  const found = await Promise.all(
    others.map(async (member) => {
      const asked = await fetchStatus(httpOf(formatAddress(member), peerListener !== undefined), request);
      if (asked.type !== "report" || asked.report.name !== member.name) return [];
      const { clusterId, groups } = asked.report;
      const hasData = groups.some(({ lastIndex }) => lastIndex > 0);
      return hasData && clusterId !== own ? [formatAddress(member)] : [];
    }),
  );
  return found.flat();
}

/**
 * Polls the other members for their cluster id until this node has log entries. One check at startup is not enough,
 * because the members may have been unreachable then.
 * @throws HostError `directoryRejected` if they belong to another cluster. The next start then joins that cluster.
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
