/**
 * Translates etcd's `--initial-cluster` flags: `new` becomes `--cluster`, and `existing` becomes `--join`. Whether an
 * empty member then founds a cluster or joins one is for the admission process to decide.
 */

import { type EtcdOptions, foundingSettingsOf, listOf, type Translation, usage } from "@quorate/etcd/compat";
import { givenName, readOrigin } from "@quorate/host";
import { formatAddress, formatUrl } from "@quorate/net";
import { hasNodeData, type SavedCluster } from "@quorate/server";
import { readSavedCluster } from "@quorate/server/settings";
import { DataDirectory } from "@quorate/storage";

export interface Membership {
  /** The `quorate serve` settings that give the member's name and cluster. */
  readonly flags: Translation["flags"];
  /** The founders' peer URLs, if the member may found a cluster whose ids are computed from them. */
  readonly foundingSettings?: string;
  /** The cluster description that a founding member saves at its first start. */
  readonly founded?: SavedCluster;
}

/** @throws ServerError if `--initial-cluster` does not fit a member without data. */
export async function membershipOf(translation: Translation, options: EtcdOptions): Promise<Membership> {
  const { name, dataDir, urls } = translation;
  const identity = await DataDirectory.identityOf(dataDir);
  const saved = readSavedCluster(dataDir);
  if (saved !== undefined) {
    // As in etcd, stored data overrides the flags: it decides this member's name, and the member list is the one from
    // the first start.
    const stored = givenName(identity?.nodeId ?? name);
    const own = saved.members.find((member) => member.name === stored);
    // Restored data may lack the member's address (its port is 0). In that case the address comes from the flags.
    const cluster = listOf(stored === name ? urls.cluster : [{ ...urls.advertised, name: stored }]);
    // The founding settings matter only if the first start has ended before the founding. The saved members are the
    // founders then.
    const founders = Array.from(saved.members, (member) => ({ ...member, isSecure: urls.advertised.isSecure }));
    const foundingSettings = readOrigin(dataDir) === undefined ? foundingSettingsOf(founders) : "";
    return { flags: { name: stored, ...(own?.port === 0 && { cluster }) }, foundingSettings };
  }
  checkInitialCluster(translation);
  const cluster = urls.cluster.map((member) => ({ name: member.name, host: member.host, port: member.port }));
  // A founder's failed first start leaves its directory behind, and scripts that see it pass
  // `--initial-cluster-state=existing` the next time. A member that has joined has a saved cluster instead.
  const hasStarted = identity?.nodeId === name;
  const isJoining = stateOf(options) === "existing" && !hasStarted;
  const others = cluster.filter((member) => member.name !== name);
  if (isJoining && others.length > 0) {
    return { flags: { name, join: others.map((other) => `http://${formatAddress(other)}`).join(",") } };
  }
  if (isJoining && !hasNodeData(dataDir)) {
    throw usage(
      `${dataDir} has no data, and --initial-cluster lists no other member to join: check --data-dir, or create an empty cluster with --initial-cluster-state new`,
    );
  }
  const clusterToken = hasStarted ? identity.clusterToken : tokenOf(options);
  const members = { founders: cluster.map((member) => member.name), members: cluster };
  const founded = { clusterToken, ...members, services: ["etcd"], consensus: new Map() };
  return {
    flags: { name, cluster: listOf(cluster), clusterToken },
    foundingSettings: foundingSettingsOf(urls.cluster),
    founded,
  };
}

export function tokenOf(options: EtcdOptions): string {
  return options.get("initial-cluster-token") || "etcd-cluster";
}

function stateOf(options: EtcdOptions): string {
  const state = options.get("initial-cluster-state") ?? "new";
  if (state === "new" || state === "existing") return state;
  throw usage("--initial-cluster-state must be new or existing");
}

function checkInitialCluster({ name, member, urls: { cluster, advertised } }: Translation): void {
  const own = cluster.find((each) => each.name === name);
  if (own === undefined) throw usage(`--initial-cluster has no member "${member.alias}" (--name)`);
  // Do not compare the hosts, because one may be a host name and the other its IP address.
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
