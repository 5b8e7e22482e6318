/**
 * Completes a node's settings with those of its cluster. Which cluster that is, only the admission process decides
 * (admission-A2). A node with `--join` fetches the settings before it starts, and any other one after it has joined.
 */

import { pause } from "@quorate/calls";
import { HostError, type Node, setAsideIfRejected } from "@quorate/host";
import { ServerError } from "@quorate/service/settings";
import { copiesOf } from "@quorate/storage";

import { fetchStatus, type RequestOptions } from "../http/requests.ts";
import type { JsonFile } from "../json-file.ts";
import { PEER } from "../ports.ts";
import { keepsChubbyOpen, KEPT_FILE, saveKept, withKept } from "../settings/kept-settings.ts";
import { type CompleteSettings, joined } from "../settings/node-settings.ts";
import { memberRequestTls } from "../tls.ts";
import { clusterOf, canDescribeCluster, join, type JoinedCluster, type JoinOptions, RETRY_MS } from "./join.ts";
import { ADDRESSES_FILE, type KnownMember } from "./known-members.ts";
import { CLUSTER_FILE, saveCluster } from "./saved-cluster.ts";

/** Timeout for a member's answer. */
const ASK_MS = 1500;
/**
 * Files that describe the cluster, not this node's data. They remain valid when the node's data is moved aside for a
 * rejoin.
 */
export const CLUSTER_FILES: readonly JsonFile<object>[] = [CLUSTER_FILE, KEPT_FILE, ADDRESSES_FILE];

/**
 * Returns the final settings with which a node starts. If the node has to join a cluster, this waits until the cluster
 * has accepted it. With `--rejoin`, it first moves data aside that the cluster has rejected.
 * @returns Undefined if the signal aborts first.
 * @throws ServerError if the cluster can never accept the node
 */
export async function finalSettings(
  settings: CompleteSettings,
  options: Pick<JoinOptions, "onWait" | "signal">,
): Promise<CompleteSettings | undefined> {
  const { name, host, portOf, peerListener, dataDir } = settings;
  const kept = CLUSTER_FILES.flatMap((file) => copiesOf(file.name));
  const aside = settings.rejoin ? await setAsideIfRejected(dataDir, kept) : undefined;
  if (aside !== undefined) options.onWait(`a new copy of its data; the rejected one is now in ${aside}`);
  if (settings.membership !== "joining") return settings;
  const cluster = await join({
    self: { name, host: peerListener?.host ?? host, port: portOf(PEER) },
    contacts: settings.join,
    request: requestOf(settings),
    joinAs: settings.joinAs || undefined,
    sharesPeerPort: peerListener !== undefined,
    ...options,
  });
  return cluster && { ...withKept(joined(settings, cluster), cluster.kept, "the cluster"), joinedCluster: cluster };
}

/**
 * Waits until an empty node has a cluster. If it has joined one whose services or access flags its own settings
 * lack, as they may after a restore, this fetches them from a member of that cluster and saves them.
 * @throws ServerError if the node must start again with the saved settings.
 */
export async function adoptSettings(
  settings: CompleteSettings,
  node: Pick<Node, "clusterId" | "admissionStatus">,
  members: () => readonly KnownMember[],
  signal: AbortSignal,
): Promise<void> {
  const { name } = settings;
  // A disk that goes by its member's plain name has founded the cluster, so the cluster has this node's settings.
  for (; !signal.aborted && node.admissionStatus?.diskId !== name; await pause(RETRY_MS, { signal })) {
    for (const { http } of node.clusterId === "" ? [] : members().filter((member) => member.name !== name)) {
      const asked = await fetchStatus(http, requestOf(settings));
      const isFellow = asked.type === "report" && asked.report.clusterId === node.clusterId;
      if (isFellow && canDescribeCluster(asked.report)) return saveLacking(settings, clusterOf(asked.report, settings));
    }
  }
}

function saveLacking(settings: CompleteSettings, cluster: JoinedCluster): void {
  const { dataDir, given, services, kept, serviceSettings } = settings;
  // An empty disk has begun with a new cluster's default, which an older cluster does not have.
  const isDefault = Reflect.get(serviceSettings.get("chubby")!, "chubbyAnonymous") === "";
  const lacking = [
    ...cluster.services.filter((service) => given.services === undefined && !services.includes(service)),
    ...cluster.kept.accessFlags.filter((flag) => !kept.accessFlags.includes(flag)),
    ...(isDefault && keepsChubbyOpen(cluster.kept) ? ["--chubby-anonymous allow"] : []),
  ];
  if (lacking.length === 0) return;
  saveKept(dataDir, cluster.kept);
  saveCluster(dataDir, cluster);
  const reason = `its cluster has ${lacking.join(", ")}, which its settings lack. The next start takes that over`;
  throw new ServerError({ code: "transient", reason });
}

function requestOf(settings: CompleteSettings): RequestOptions {
  return { timeoutMs: ASK_MS, tls: memberRequestTls(settings), tokenFile: settings.operatorTokenFile };
}

/**
 * Turns the errors that a restart cures into temporary ones. With `--rejoin`, a restart moves rejected data aside and
 * rejoins the cluster. It also lets a cluster resume from this node's disk.
 */
export function asTransientError(settings: CompleteSettings, error: unknown): unknown {
  const cause = error instanceof ServerError ? error.cause : error;
  if (cause instanceof ServerError && cause.data.code === "transient") return cause;
  if (!(cause instanceof HostError)) return error;
  if (cause.data.code === "resumes") return new ServerError({ code: "transient", reason: cause.message }, cause);
  if (cause.data.code !== "directoryRejected" || !settings.rejoin) return error;
  const reason = `the data in ${settings.dataDir} is rejected: ${cause.data.reason}. The next start sets it aside and rejoins the cluster`;
  return new ServerError({ code: "transient", reason }, cause);
}
