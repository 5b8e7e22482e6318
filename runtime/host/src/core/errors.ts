/** The errors of a node and its groups. Each `HostError` carries a code and the data that belongs to it. */

import type { ChangeProblem } from "@quorate/consensus";

export type HostErrorData =
  /**
   * A peer has refused this node, because of its release, its certificate or its settings, or because its cluster was
   * replaced.
   */
  | { readonly code: "refused"; readonly peer: string; readonly reason: string }
  /** This member's disk was wiped, replaced or rolled back, and the node may not or cannot rejoin by itself. */
  | { readonly code: "lostData"; readonly reason: string }
  /**
   * The disk belongs to a cluster that was founded beside an older one. The node keeps its data, and never serves it
   * again.
   */
  | { readonly code: "secondCluster"; readonly reason: string }
  /** The cluster has, or is about to get, several members, but this node would found it again if it lost its disk. */
  | { readonly code: "foundsAlone"; readonly node: string }
  /** The cluster has gone on without this data directory. A start with `rejoin` sets its data aside. */
  | { readonly code: "directoryRejected"; readonly dataDir: string; readonly reason: string }
  /** The cluster goes on from this node's disk after a roll-back, and the node must start again for that. */
  | { readonly code: "resumes"; readonly node: string }
  | { readonly code: "configuration"; readonly reason: string }
  /** The stored data is damaged, belongs to another member, or was written by another release. */
  | { readonly code: "unusableData"; readonly reason: string }
  /** The cluster has permanently removed this node. */
  | { readonly code: "removed"; readonly node: string }
  /** The disk has lost entries, and no other member can resend them. */
  | { readonly code: "beyondRepair"; readonly group: string; readonly entries: number }
  /** The disk of a stopped node has lost a large value. */
  | { readonly code: "valueLost"; readonly group: string; readonly reason: string }
  /** The log has an entry that this release cannot apply. */
  | { readonly code: "halted"; readonly group: string; readonly reason: string }
  | { readonly code: "stopped" }
  | { readonly code: "overloaded" }
  /** Too many requests are already waiting for a checkpoint. `waiting` is their number. */
  | { readonly code: "checkpointRefused"; readonly waiting: number }
  | { readonly code: "timeout"; readonly afterMs: number }
  | { readonly code: "sessionLost" }
  /** A membership change, or a switch to another consensus protocol, was rejected. */
  | { readonly code: "changeRefused"; readonly problem: ChangeProblem; readonly node: string | undefined }
  | { readonly code: "rejected"; readonly reason: string; readonly definite: boolean };

const CHANGE_PROBLEMS: { readonly [P in ChangeProblem]: (node: string) => string } = {
  unknownMember: (node) => `${node} is not a member`,
  alreadyMember: (node) => `${node} already has that role`,
  usedName: (node) => `${node} is the name of a removed member, and names cannot be reused; choose another`,
  wrongRole: (node) => `only learners can be promoted and only voters demoted; ${node} is neither`,
  noVoters: () => "the group would have no voter left that can become leader",
  lagging: (node) => `${node} has not caught up; try again later`,
  outdated: () => "the members have changed in the meantime; list them and try again",
  pending: () => "another change is in progress; try again later",
  notReady: () => "the leader has only just been elected; try again",
  unknownEngine: () => "the leader's release does not support that engine",
  sameEngine: () => "that engine is already in use",
};

/** Tells the operator of a server how a member that has lost its data can return. */
export const REJOIN =
  "Start the node with --rejoin (the `rejoin` option), which sets old data aside and fetches the state from the other members, or remove it from the cluster and add a new node";

/** Tells the operator what it means that a cluster has resumed from disks that were rolled back. */
export const RESUMED = "Writes between that disk's snapshot and the restore are lost";

/** Explains the quarantine of a disk whose log has diverged from its leader's. */
export const DIVERGED =
  "it has committed entries that the leader lacks, as happens when the other members were restored from earlier snapshots. Those writes are lost to the cluster, and revisions and fencing tokens may repeat: restart the clients";

/**
 * Tells the operator how to keep a new cluster apart from an old one that still lists its machines (admission-A2,
 * admission-A8).
 */
export const OWN_TOKEN =
  "A new cluster on an old one's machines needs new data directories and a token of its own. In a program, that is the `cluster` option, or `flags.clusterToken` for Node and Documents. For a server, it is --cluster-token, --initial-cluster-token for quorate etcd, or QUORATE_CLUSTER_TOKEN for quorate zookeeper";

export class HostError extends Error {
  override readonly name = "HostError";
  readonly data: HostErrorData;

  constructor(data: HostErrorData) {
    super(describe(data));
    this.data = data;
  }

  /** Whether a restart of the service would fail in the same way. */
  get isPermanent(): boolean {
    return this.data.code === "halted";
  }
}

function describe(data: HostErrorData): string {
  switch (data.code) {
    case "refused":
      return `${data.peer} refused this node: ${data.reason}`;
    case "secondCluster":
      return `${data.reason}. Its data is kept, but is not served. If this cluster is the one that you want, stop the members of the older one for good, and run quorate recover on this data. If it was founded by accident, start the member on a new data directory, with the present members in its settings. ${OWN_TOKEN}`;
    case "foundsAlone":
      return `${data.node} is set up to run alone, so it would found a second cluster if it ever lost its disk. For a cluster of several members, start it with --cluster or --join, or list all members in its \`members\` option`;
    case "directoryRejected":
      return `${data.dataDir} can never take part in the cluster again: ${data.reason}. ${REJOIN}`;
    case "resumes":
      return `the cluster resumes from the disk of ${data.node}, which starts again for that. ${RESUMED}`;
    case "configuration":
    case "lostData":
    case "unusableData":
      return data.reason;
    case "removed":
      return `${data.node} was removed from the cluster; to join again it needs a new name and an empty directory`;
    case "beyondRepair":
      return `${data.entries} entries of ${data.group} are damaged, and no other member has them: restore a copy of the whole data directory, which loses the commands since that copy was made`;
    case "valueLost":
      return `${data.group} cannot be recovered from this member, since ${data.reason}: recover another member, take the value from another member's directory with --values-from, or go on without it with --omit-damaged`;
    case "halted":
      return `${data.group} has stopped: ${data.reason}`;
    case "stopped":
      return "the node has stopped";
    case "overloaded":
      return "the node is overloaded; try again later";
    case "checkpointRefused":
      return `${data.waiting} requests already wait for the next checkpoint, which is delayed by an arriving snapshot: try again later`;
    case "timeout":
      return `no answer within ${data.afterMs} ms; whether the command was executed is unknown`;
    case "sessionLost":
      return "the session has expired; whether the command was executed is unknown";
    case "changeRefused":
      return `nothing was changed: ${CHANGE_PROBLEMS[data.problem](data.node ?? "a node")}`;
    case "rejected":
      return `rejected (${data.reason}); ${data.definite ? "it had no effect" : "whether it had an effect is unknown"}`;
  }
}
