/** The settings, messages, records, requests and outputs of the admission process. PROTOCOL.md explains the terms. */

import type { NodeId, VocabularyOf } from "@quorate/kernel";

import type { Configuration, Index, Term } from "../log/entry.ts";
import type { DiskProgress, RunHistory } from "./disk-progress.ts";
import type { Continuation } from "../replica/fence.ts";

/** A member and its address. The address is in the host's own format, and is "" if the transport needs none. */
export interface Contact {
  readonly name: NodeId;
  readonly address: string;
}

/**
 * When empty members found a cluster (admission-A1).
 * - `init`: when all founders are present and empty, and an operator has told one of them to.
 * - `all`: when all founders are present and empty.
 * - `majority`: when a majority of the founders is, as in etcd and ZooKeeper.
 * - `none`: never, because the processes stay correct when they lose their records. Every member is accepted as it is.
 */
export type FoundingRule = "init" | "all" | "majority" | "none";

/** What a cluster begins with. Founders agree only if their origins are equal. */
export interface Origin {
  /** The id of the initial state, such as a backup's checksum. It is "" for a cluster that begins empty. */
  readonly state: string;
  /**
   * The ids of the clusters that this one replaces, the latest first. Their members stop when they meet it
   * (admission-A10).
   */
  readonly replaces: readonly string[];
  /**
   * The founding settings: anything else that must be the same on all members for the cluster's whole life, in the
   * host's own format.
   */
  readonly settings: string;
}

export interface AdmissionConfig {
  /** A random id for this start of the node. The transport marks the node's messages or connections with it. */
  readonly run: string;
  /**
   * The operator's name or token for the cluster, which never changes. Nodes with different tokens ignore each other.
   */
  readonly clusterToken: string;
  /** The members in the node's settings, including the node itself. */
  readonly contacts: readonly Contact[];
  /** The address at which the others reach this node, or undefined if the node does not know it. */
  readonly address: string | undefined;
  /** Whether each member may reach the others through tunnels of its own, so that no two have an address in common. */
  readonly mayTunnel?: boolean | undefined;
  /** The members with which an empty disk would found a cluster, sorted. Without this node, it can only join. */
  readonly founders: readonly NodeId[];
  readonly founding: FoundingRule;
  /**
   * Whether the node joins any cluster that lists it, whatever founders its settings name (admission-A2). The
   * members of etcd and ZooKeeper do, because each may have its own list, and may keep it for good.
   */
  readonly trustsAnyFounders?: boolean | undefined;
  /** Whether the node would found a cluster all by itself if it started with these settings and an empty disk. */
  readonly foundsAlone: boolean;
  /** Whether an empty disk may take the place of a lost one. */
  readonly mayRejoin: boolean;
  /**
   * What a cluster would begin with if this disk founded one. A disk with an initial state joins no cluster with
   * another.
   */
  readonly origin: Origin;
  /** Whether a cluster whose majority was rolled back goes on without waiting for an operator (admission-A11). */
  readonly resumesUnasked: boolean;
  /** The ids of the groups that have records on the disk. Before the founding, only a restored disk has any. */
  readonly storedGroups: readonly number[];
  /** Whether the disk's log cannot be read. The disk is then quarantined until the cluster has replaced the disk. */
  readonly isDamaged: boolean;
  /** The sequence number of the last durable record in the disk's write-ahead log. */
  readonly position: number;
  /**
   * The time of day at the start, in milliseconds. It tells which of two clusters, or of two starts of a disk, is the
   * older one.
   */
  readonly wallMs: number;
}

/** An empty disk that is ready to found a cluster. */
export interface FoundingDisk {
  readonly name: NodeId;
  /** Rises when a founder's disk is wiped during the founding. Of two disks of one founder, the higher round counts. */
  readonly round: number;
  /** The disk's random id, as in {@link DiskProgress}. */
  readonly directory: string;
  /** The time of day at which the disk became a founder, in milliseconds. */
  readonly sinceMs: number;
}

/** What the founders have agreed on. It never changes, but a cluster that resumes gets a new one (admission-A11). */
export interface ClusterIdentity {
  /** The cluster's id. It is random, because it is a hash of the founding disks' random ids. */
  readonly id: string;
  /** The names of the first voters. */
  readonly founders: readonly NodeId[];
  /** The founders that were present. In a group's log, only these disks ever have their members' plain names as ids. */
  readonly disks: readonly FoundingDisk[];
  readonly origin: Origin;
  /** If this cluster has resumed another from rolled-back disks, the time of day at which it did, in milliseconds. */
  readonly resumedMs: number | undefined;
}

/** Says which disks are the members of one group. */
export interface GroupMembership {
  readonly group: number;
  /** The members with which the group's log begins. */
  readonly initial: Configuration;
  /** The latest configuration that is known to be committed. `index` is that of its entry, or 0. */
  readonly configuration: Configuration;
  readonly index: Index;
  /** False while `initial` is only a proposal for a new group, which some voter may not know yet (admission-A7). */
  readonly isAgreed: boolean;
}

/**
 * The end of a log. Of two logs, the one whose last entry has the higher term is the later one, or else the longer one.
 */
export interface LogEnd {
  readonly term: Term;
  readonly index: Index;
}

/** The last seen position of another member's disk. A disk that is behind it later has lost data (admission-A5). */
export interface LastSeen {
  readonly diskId: NodeId;
  readonly progress: DiskProgress;
}

/** What a disk knows about itself and its cluster, and tells its peers. */
export interface Knowledge extends RunHistory {
  readonly name: NodeId;
  readonly clusterToken: string;
  /** Before the founding, the founders' disks that this one has heard of, sorted by name. */
  readonly view: readonly FoundingDisk[];
  readonly cluster: ClusterIdentity | undefined;
  /** The id under which the logs know this disk, or "" if it has none yet. */
  readonly diskId: NodeId;
  /** Whether this disk has ever seen a leader in its cluster, so that clients may have written to it. */
  readonly hasServed: boolean;
  /** The `startedMs` of the last run in which this disk had a leader, or 0. */
  readonly leaderRunMs: number;
  /** Sorted by group. */
  readonly memberships: readonly GroupMembership[];
  readonly lastSeen: readonly LastSeen[];
}

/** All that the process stores. It is small, so each record holds the whole of it, and only the last one counts. */
export interface PersistentState extends Knowledge {
  /** Whether a group has committed this disk's id. From then on it may have voted, so it keeps its id. */
  readonly isAdmitted: boolean;
  /** Why this disk must never take part again, if it must not. */
  readonly quarantine: Quarantine | undefined;
}

/**
 * Why a disk must not vote or serve again, unless the cluster resumes from it. It keeps its data, so that an operator
 * can still recover from it.
 */
export type Quarantine =
  /**
   * The disk does not fit its cluster's history. `peer` says how that was found:
   * - If it is another member, that member has seen a later state of the disk.
   * - If it is the disk's own member, a leader has contradicted the disk's committed entries.
   * - If it is "", a group has replaced the disk by another.
   */
  | { readonly type: "outdated"; readonly peer: NodeId }
  /** The disk's cluster has been replaced by that of `peer`, after a recovery or a resumption (admission-A10). */
  | { readonly type: "clusterReplaced"; readonly peer: NodeId }
  /** The disk belongs to a second cluster. `peer` is a member of the first, whose id is `clusterId`. */
  | { readonly type: "secondCluster"; readonly peer: NodeId; readonly clusterId: string };

/** Everything that one node has to tell another. It is sent whenever it changes, and once a second. */
export interface Report extends Knowledge {
  readonly type: "report";
  /** The member that the sender expects at this address. */
  readonly to: NodeId;
  readonly run: string;
  /** Increases with each report of a run, so that a delayed one can be ignored. */
  readonly sequence: number;
  /** A random text that is sent only to the recipient's address (admission-A4). It is "" in an answer. */
  readonly challenge: string;
  /** The recipient's latest challenge. */
  readonly echo: string;
  /** If this answers a report, the run that sent that report. Otherwise "". */
  readonly answers: string;
  /** The recipient's run whose messages the sender accepts, or "". */
  readonly accepts: string;
  /** Whether the sender's disk takes no part, because it has a {@link Quarantine} or its log is damaged. */
  readonly isQuarantined: boolean;
  /** Whether one of the sender's groups has a leader. */
  readonly hasLeader: boolean;
  readonly founders: readonly NodeId[];
  /** The origin in the sender's cluster identity, or else the one with which it would found a cluster. */
  readonly origin: Origin;
  /**
   * The sum of the ends of the sender's logs. It is undefined if the cluster cannot resume from them: while they have a
   * leader, if the disk is damaged, or if its quarantine is not `outdated`.
   */
  readonly end: LogEnd | undefined;
  /** The id of the plan by which the sender agrees to resume the cluster, or "" (admission-A11). */
  readonly approvedPlan: string;
  /** The sender's address according to its own settings, or "" if they do not say. */
  readonly address: string;
  /** The members as the sender reaches them, including itself. */
  readonly contacts: readonly Contact[];
  /**
   * The ids that the sender would put into the groups, because of the disks that it finds at the members' addresses.
   */
  readonly proposedIds: readonly NodeId[];
}

export type AdmissionMessage =
  | Report
  /** Answers a report that was meant for another name, or has another cluster token. */
  | {
      readonly type: "wrongNode";
      readonly name: NodeId;
      readonly echo: string;
      readonly answers: string;
      readonly replaces: readonly string[];
    }
  /** Says how far the sender's log is durable. */
  | { readonly type: "position"; readonly run: string; readonly position: number };

/** What the host knows about one of its groups. */
export interface GroupSummary {
  readonly group: number;
  readonly leader: "self" | "other" | "none";
  /** The configuration in force, if it is committed and not joint. */
  readonly committed: Pick<GroupMembership, "configuration" | "index"> | undefined;
  /** The end of the group's log. The host may leave it out while the group runs and has a leader. */
  readonly end?: LogEnd | undefined;
  /** Whether a leader has contradicted an entry that this node's log knows to be committed. */
  readonly hasDiverged?: boolean;
}

/** No request gets a response. */
export type AdmissionRequest =
  /** The node's groups, and the members according to its logs or settings. Nothing is decided before the first one. */
  | { readonly type: "host"; readonly groups: readonly GroupSummary[]; readonly contacts: readonly Contact[] }
  /** The disk's log is durable up to this position. */
  | { readonly type: "position"; readonly position: number }
  /** An operator has told this node to found the cluster. */
  | { readonly type: "init" }
  /**
   * An operator has told the cluster to resume from the disk of {@link AdmissionStatus.resumeSource}. If there is none,
   * it does nothing.
   */
  | { readonly type: "resume" }
  /** The transport has just connected to a peer, so earlier messages were probably lost. */
  | { readonly type: "connected"; readonly peer: NodeId }
  /** Stores the peers' latest positions within this step, because the node is about to stop. */
  | { readonly type: "save" };

/** Why a node exchanges no messages with the one that answers at a member's address. */
export type Mismatch =
  /** That node has another name. */
  | "otherName"
  /** The operator has given it another name or token for the cluster. */
  | "otherToken"
  /** One of the two has an initial state, such as a backup, with which the other does not begin. */
  | "otherState"
  /** It belongs to a cluster that was founded separately. */
  | "otherCluster"
  /** It is empty too, but would found a cluster with other members or other founding settings. */
  | "otherFounders"
  /** It lists all members at other addresses, so it probably belongs to another cluster with the same names. */
  | "otherAddresses"
  /** This disk is empty, and its founders are not members of that node's cluster, by their names or their addresses. */
  | "otherMembers"
  /**
   * Its disk takes no part: it is an older copy, is quarantined, or has been replaced, alone or with its whole cluster.
   */
  | "outdatedDisk"
  /** It has a new disk, and runs at an address from which its member has moved away. */
  | "formerAddress";

export interface PeerStatus {
  readonly name: NodeId;
  /** The address that the peer or another member has reported, or "". The host's own knowledge takes precedence. */
  readonly address: string;
  /**
   * The member's address in the latest configuration that this node has heard of, or "". The host's own log may be
   * behind that, so the host tries this address too.
   */
  readonly latestAddress: string;
  /** False for a node that is only answered, such as one that has been removed or is waiting to be added. */
  readonly isMember: boolean;
  /** The peer's run whose messages the host may deliver, or "" if there is none. */
  readonly run: string;
  /** Whether that run accepts this node's messages too, so that the host may send it some. */
  readonly isOpen: boolean;
  readonly mismatch: Mismatch | undefined;
}

/**
 * Why a node cannot go on with its disk. A {@link Quarantine} is stored. The other reasons are worked
 * out again after a restart.
 */
export type StopReason =
  | Quarantine
  /** The cluster has removed this member. */
  | { readonly type: "removed" }
  /** The disk is empty, the member has had another one, and it may not rejoin. */
  | { readonly type: "lostDisk" }
  /**
   * The cluster has gone on without this disk, and awaits the member's next one. Only now may the data be set aside.
   */
  | { readonly type: "diskReplaced" }
  /**
   * `peer` has a disk of the older cluster `clusterId`, but this cluster has had another disk of that member. So only
   * the operator knows which of the two is left over (admission-A8).
   */
  | { readonly type: "maybeSecondCluster"; readonly peer: NodeId; readonly clusterId: string }
  /**
   * The same as `clusterReplaced`, but the node must exit instead of waiting: it was serving until now, or the new
   * cluster has no place for it.
   */
  | { readonly type: "clusterReplacedMustExit"; readonly peer: NodeId }
  /** The cluster resumes from this disk, which now has a new id. The node must restart to run its groups under it. */
  | { readonly type: "resumes" }
  /** The cluster has several members, but with these settings an empty disk would found it again alone. */
  | { readonly type: "foundsAlone" };

/** What a node waits for before all of its groups can start. */
export type Wait =
  /** These founders are not present yet. */
  | { readonly type: "founders"; readonly missing: readonly NodeId[] }
  /** All founders are present, but no operator has told any of them to found the cluster. */
  | { readonly type: "init" }
  /** The node cannot found a cluster, and no cluster lists it yet. */
  | { readonly type: "addition" }
  /** These groups have not begun yet, or have not listed this disk yet. */
  | { readonly type: "groups"; readonly groups: readonly number[] }
  /**
   * These groups can never list this disk, because the other groups have replaced or removed at least half of their
   * voters.
   */
  | { readonly type: "lostGroups"; readonly groups: readonly number[] };

/** A group that may run on this node. */
export interface AdmittedGroup {
  readonly group: number;
  /** The members with which the group begins, if this disk is one of them. A log with records ignores them. */
  readonly initial: Configuration | undefined;
  /** Whether the log must go on with `initial` even if it has records, because the cluster resumes from this disk. */
  readonly isResumed: boolean;
  /** Set if the group continues from older data, so that its replica must begin with a fence (replica-S35). */
  readonly continuation?: Continuation | undefined;
}

/** The process's only output, which it repeats whenever something in it changes. The host acts on it. */
export interface AdmissionStatus {
  /** The identity of this disk's cluster, or undefined while it belongs to none. */
  readonly cluster: ClusterIdentity | undefined;
  readonly diskId: NodeId;
  /** Whether the member has never had another disk. It is undefined until that is known. */
  readonly isFirstDisk: boolean | undefined;
  readonly hasServed: boolean;
  /** The groups that may run, under `diskId`. */
  readonly groups: readonly AdmittedGroup[];
  /** The nodes that the transport should reach. */
  readonly peers: readonly PeerStatus[];
  /** The members whose disks this node has seen. */
  readonly met: readonly NodeId[];
  /** In the groups that this node leads, the ids to put in place of their members' present ones. */
  readonly replacements: readonly { readonly group: number; readonly diskId: NodeId }[];
  /** If every voter is present but too many were rolled back, the member from whose disk the cluster can resume. */
  readonly resumeSource: NodeId | undefined;
  readonly wait: Wait | undefined;
  readonly stopReason: StopReason | undefined;
}

export type AdmissionVocabulary = VocabularyOf<{
  Message: AdmissionMessage;
  Timer: "tick" | "retry" | "grace" | "save";
  Record: PersistentState;
  Request: AdmissionRequest;
  Response: undefined;
  Output: AdmissionStatus;
}>;
