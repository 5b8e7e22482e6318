/** Decides by the data directory and etcd's `--initial-cluster` settings whether a member restarts, joins or founds. */

import {
  type EtcdOptions,
  listOf,
  statusAddressOf,
  type Translation,
  usage,
} from "@quorate/etcd/compat";
import { clusterIdOf } from "@quorate/host";
import { hasNodeData, type SavedCluster } from "@quorate/server";
import { readSavedCluster } from "@quorate/server/settings";
import { DataDirectory } from "@quorate/storage";

export interface Membership {
  /** The settings of `quorate serve` that select the cluster. */
  readonly flags: Translation["flags"];
  /** What a founder stores at its first start. */
  readonly founded?: SavedCluster;
}

/** @throws ServerError if a member without data has no other member to join. */
export async function membershipOf(
  { name, dataDir, cluster, isSecure }: Translation,
  options: EtcdOptions,
): Promise<Membership> {
  const saved = readSavedCluster(dataDir);
  if (saved !== undefined) {
    // As in etcd, the members are those of the first start: ids are computed from their addresses. Restored data may have none.
    const own = saved.founders.find((founder) => founder.name === name);
    return { flags: own?.port === 0 ? { cluster: listOf(cluster) } : {} };
  }
  const clusterToken = options.get("initial-cluster-token") ?? "etcd-cluster";
  // A first start that fails leaves the directory, so a script chooses `existing` for the next one.
  const isJoining =
    options.get("initial-cluster-state") === "existing" &&
    !(await isOfFounder(dataDir, name, cluster, clusterToken));
  const others = cluster.filter((member) => member.name !== name);
  if (isJoining && others.length > 0) {
    const scheme = isSecure ? "https" : "http";
    return {
      flags: { join: others.map((other) => `${scheme}://${statusAddressOf(other)}`).join(",") },
    };
  }
  if (isJoining && !hasNodeData(dataDir)) {
    throw usage(
      `${dataDir} has no data, and --initial-cluster lists no other member to join: check --data-dir, or found an empty cluster with --initial-cluster-state new`,
    );
  }
  const members = { founders: cluster, members: cluster };
  const founded = { clusterToken, ...members, services: ["etcd"], consensus: new Map() };
  return { flags: { cluster: listOf(cluster), clusterToken }, founded };
}

/** Whether the directory was created by this founder of this cluster. */
async function isOfFounder(
  dataDir: string,
  name: string,
  founders: SavedCluster["founders"],
  token: string,
): Promise<boolean> {
  const identity = await DataDirectory.identityOf(dataDir);
  const names = founders.map((founder) => founder.name);
  return identity?.nodeId === name && identity.clusterId === clusterIdOf(names, token);
}
