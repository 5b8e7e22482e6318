/** Decides by the data directory and etcd's `--initial-cluster` settings whether a member restarts, joins or founds. */

import {
  type EtcdOptions,
  foundingToken,
  listOf,
  type Translation,
  usage,
} from "@quorate/etcd/compat";
import { clusterIdOf, givenName } from "@quorate/host";
import { formatAddress, formatUrl } from "@quorate/net";
import { hasNodeData, type SavedCluster } from "@quorate/server";
import { readSavedCluster } from "@quorate/server/settings";
import { DataDirectory } from "@quorate/storage";

export interface Membership {
  /** The settings of `quorate serve` with the name and the cluster. */
  readonly flags: Translation["flags"];
  /** What a founder stores at its first start. */
  readonly founded?: SavedCluster;
}

/** @throws ServerError if `--initial-cluster` does not fit a member without data. */
export async function membershipOf(
  translation: Translation,
  options: EtcdOptions,
): Promise<Membership> {
  const { name, dataDir, urls } = translation;
  const identity = await DataDirectory.identityOf(dataDir);
  const saved = readSavedCluster(dataDir);
  if (saved !== undefined) {
    // As in etcd, the data decides which member this is, and the members are those of the first start.
    const stored = givenName(identity?.nodeId ?? name);
    const own = saved.founders.find((founder) => founder.name === stored);
    // Restored data may have no address.
    const cluster = listOf(stored === name ? urls.cluster : [{ ...urls.advertised, name: stored }]);
    return { flags: { name: stored, ...(own?.port === 0 && { cluster }) } };
  }
  checkInitialCluster(translation);
  const cluster = urls.cluster.map((member) => ({
    name: member.name,
    host: member.host,
    port: member.port,
  }));
  const names = cluster.map((founder) => founder.name);
  const given = options.get("initial-cluster-token") ?? "etcd-cluster";
  const usual = foundingToken(given, urls.cluster);
  // A first start that fails leaves the directory, so a script chooses `existing` for the next one. A founder that
  // `quorate serve` has started has the token as it was given.
  const former = [usual, given].find((token) => {
    return identity?.nodeId === name && identity.clusterId === clusterIdOf(names, token);
  });
  const isJoining = stateOf(options) === "existing" && former === undefined;
  const others = cluster.filter((member) => member.name !== name);
  if (isJoining && others.length > 0) {
    return {
      flags: { name, join: others.map((other) => `http://${formatAddress(other)}`).join(",") },
    };
  }
  if (isJoining && !hasNodeData(dataDir)) {
    throw usage(
      `${dataDir} has no data, and --initial-cluster lists no other member to join: check --data-dir, or create an empty cluster with --initial-cluster-state new`,
    );
  }
  const clusterToken = former ?? usual;
  const members = { founders: cluster, members: cluster };
  const founded = { clusterToken, ...members, services: ["etcd"], consensus: new Map() };
  return { flags: { name, cluster: listOf(cluster), clusterToken }, founded };
}

function stateOf(options: EtcdOptions): string {
  const state = options.get("initial-cluster-state") ?? "new";
  if (state === "new" || state === "existing") return state;
  throw usage("--initial-cluster-state must be new or existing");
}

function checkInitialCluster({ name, member, urls: { cluster, advertised } }: Translation): void {
  const own = cluster.find((each) => each.name === name);
  if (own === undefined) throw usage(`--initial-cluster has no member "${member.alias}" (--name)`);
  // Hosts may differ, as a name and its address.
  if (own.port !== advertised.port || own.isSecure !== advertised.isSecure) {
    throw usage(
      `--initial-cluster has ${formatUrl(own)} for this member, and --initial-advertise-peer-urls has ${formatUrl(advertised)}: they must be the same`,
    );
  }
  const other = cluster.find(({ isSecure }) => isSecure !== own.isSecure);
  if (other === undefined) return;
  throw usage(
    `--initial-cluster has ${formatUrl(own)} and ${formatUrl(other)}: either all peer URLs or none must have TLS`,
  );
}
