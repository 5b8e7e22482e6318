/** Runs before a node starts, and makes it join or rejoin an existing cluster if its settings ask for that. */

import { clusterIdOf, HostError, markReplacement, setAsideIfRejected } from "@quorate/host";
import { ServerError } from "@quorate/service/settings";
import { DataDirectory } from "@quorate/storage";

import { servicesNamed } from "../catalogue.ts";
import { PEER } from "../ports.ts";
import { saveKept, withKept } from "../settings/kept-settings.ts";
import { type CompleteSettings, joined } from "../settings/node-settings.ts";
import { memberRequestTls } from "../tls.ts";
import { join, type JoinOptions } from "./join.ts";
import { type WaitOptions } from "./persist.ts";
import { membersOfOtherCluster } from "./rejoin.ts";
import { saveCluster, type SavedCluster } from "./saved-cluster.ts";

/** Timeout for a member's answer. */
const ASK_MS = 1500;
/**
 * Files that describe the cluster, not this node's data. They remain valid when the node's data is moved aside for a
 * rejoin.
 */
const CLUSTER_FILES = ["cluster.json", "kept-settings.json", "addresses.json"];

/**
 * Returns the final settings with which a node starts. If the node has to join a cluster, this waits until the cluster
 * has accepted it.
 * @returns Undefined if the signal aborts first.
 * @throws ServerError if the cluster can never accept the node
 */
export async function findPlace(given: CompleteSettings, waiting: WaitOptions): Promise<CompleteSettings | undefined> {
  const request = { timeoutMs: ASK_MS, tls: memberRequestTls(given), tokenFile: given.operatorTokenFile };
  const mayRejoin = canRejoin(given);
  const settings = mayRejoin ? await readyToRejoin(given, request, waiting) : given;
  if (settings.membership !== "joining") return settings;
  const { name, host, portOf, join: contacts, peerListener } = settings;
  const self = { name, host: peerListener?.host ?? host, port: portOf(PEER) };
  const joinAs = settings.joinAs || undefined;
  const cluster = await join({
    self,
    contacts,
    request,
    mayRejoin,
    joinAs,
    sharesPeerPort: peerListener !== undefined,
    ...waiting,
  });
  if (cluster === undefined) return undefined;
  const placed = withKept(joined(settings, cluster), cluster.kept, "the cluster");
  if (cluster.hasEntries && isFounderWithJoin(given) && !(await hasData(given))) {
    await prepareReplacement(placed, cluster);
  }
  return { ...placed, joinedCluster: cluster };
}

/**
 * Creates a new data directory for a founder (an initial member) that has lost its disk and has found its cluster still
 * running. The directory is marked as a replacement.
 *
 * Without that mark, founders with empty disks would form a new cluster if no other member objected in time. A
 * replacement never does that, so the data is safe even if the member that has just answered stops now.
 */
async function prepareReplacement(
  { name, dataDir, founders, clusterToken, kept }: CompleteSettings,
  cluster: SavedCluster,
): Promise<void> {
  const names = founders.map((founder) => founder.name);
  const clusterId = clusterIdOf(names, clusterToken);
  const directory = await DataDirectory.open({ path: dataDir, clusterId, nodeId: name });
  try {
    markReplacement(dataDir);
    saveKept(dataDir, kept);
    saveCluster(dataDir, cluster);
  } finally {
    await directory.close();
  }
}

/**
 * Whether the node is an initial member that was given `--join` as well as `--cluster`, so that it never founds a second
 * cluster after losing its disk.
 */
function isFounderWithJoin(settings: CompleteSettings): boolean {
  const { membership, cluster, listeners } = settings;
  return membership === "joining" && cluster.length > 1 && listeners === undefined && canRejoin(settings);
}

async function hasData({ dataDir }: CompleteSettings): Promise<boolean> {
  return (await DataDirectory.identityOf(dataDir)) !== undefined;
}

/**
 * Whether the node may rejoin its cluster after losing its disk. This needs `--rejoin` and a replicated service,
 * because the replacement of a disk is recorded in a replicated log.
 */
function canRejoin({ rejoin, services }: CompleteSettings): boolean {
  return rejoin && servicesNamed(services).some(({ groupId }) => groupId > 0);
}

/**
 * Prepares a start with `--rejoin`. If the cluster has rejected the data directory, the directory is moved aside.
 *
 * A node without data then asks the other members for their cluster id. If the id does not match this node's settings,
 * the returned settings make the node join the other members' cluster.
 */
async function readyToRejoin(
  settings: CompleteSettings,
  request: JoinOptions["request"],
  { onWait }: WaitOptions,
): Promise<CompleteSettings> {
  const { dataDir, membership } = settings;
  const aside = await setAsideIfRejected(dataDir, CLUSTER_FILES);
  if (aside !== undefined) onWait(`a new copy of its data; the rejected one is now in ${aside}`);
  // Skip the search for the cluster if the node runs with etcd's or ZooKeeper's flags. Such a node cannot query the
  // other members' HTTP ports, and its start command has already found the cluster.
  if (settings.listeners !== undefined) return settings;
  if (await hasData(settings)) {
    // A founder that still has its data ignores `--join`. Joining waits for another member to answer, so after a power
    // cut all members would wait for each other.
    return isFounderWithJoin(settings) ? { ...settings, membership: "founder" } : settings;
  }
  if (membership === "joining") return settings;
  const contacts = await membersOfOtherCluster(settings, request);
  return contacts.length === 0 ? settings : { ...settings, join: contacts, membership: "joining" };
}

/**
 * If `--rejoin` is set, turns a "data directory rejected" error into a temporary error. A restart then helps, because
 * it moves the rejected data aside and rejoins the cluster.
 */
export function withoutLostData(settings: CompleteSettings, error: unknown): unknown {
  const cause = error instanceof ServerError ? error.cause : error;
  if (!(cause instanceof HostError) || cause.data.code !== "directoryRejected") return error;
  if (!canRejoin(settings)) return error;
  const reason = `the data in ${settings.dataDir} is rejected: ${cause.data.reason}. The next start sets it aside and rejoins the cluster`;
  return new ServerError({ code: "passing", reason });
}
