/**
 * The interface of Raft, Multi-Paxos and Zab: one log of entries, the same on every node, that grows while a quorum
 * is connected. A replicated service works the same on each of them, and one conformance suite
 * (`@quorate/consensus/conformance`) tests them all.
 *
 * The duties of the caller (log-D1…) and the guarantees of a log (log-L1…) are in PROTOCOL.md.
 */

import type { Context, NodeId, Process, Vocabulary } from "@quorate/kernel";

import type { Configuration, Entry, Index, SnapshotMeta, Term } from "./entry.ts";
import type { ChangeRefused, MembershipChange } from "../membership/changes.ts";

export type LogRequest =
  /** Appends a command. Only a leader accepts it. Answered once the entry is committed. */
  | { readonly type: "propose"; readonly data: Uint8Array }
  /** Requests the index that a linearizable read must see. Only a leader answers. */
  | { readonly type: "read"; readonly level: "linearizable" | "lease" }
  /** Transfers leadership to `to`, or to the best suited member. */
  | { readonly type: "transfer"; readonly to: NodeId | undefined }
  /**
   * Changes the configuration: all of `changes` are made, or none. Only a leader accepts. Answered once the new
   * configuration is committed and is the only one in force.
   */
  | {
      readonly type: "reconfigure";
      readonly changes: readonly MembershipChange[];
      /**
       * The `configurationIndex` that the caller saw when it prepared the change. If the configuration has changed
       * since, the request is refused.
       */
      readonly basedOn: Index | undefined;
    }
  /**
   * Appends a final entry, the seal, which ends the log. Only a leader accepts this, and it answers once the seal is
   * committed. Later proposals are rejected as `sealed`, unless a leader change discards the uncommitted seal. `data`
   * can tell a {@link VirtualLog} to continue with another engine.
   */
  | { readonly type: "seal"; readonly data: Uint8Array }
  /**
   * Continues from a snapshot that was received completely. `senderTerm` is the sender's term when it took the snapshot
   * (the `term` of Raft's `InstallSnapshot`). It is missing if the sender runs an earlier build.
   */
  | { readonly type: "install"; readonly meta: SnapshotMeta; readonly senderTerm?: Term | undefined }
  /** Reports the outcome of the transfer that a `snapshotWanted` output asked for ({@link LogOutput}). Not answered. */
  | { readonly type: "snapshotSent"; readonly to: NodeId; readonly index: Index }
  | { readonly type: "snapshotFailed"; readonly to: NodeId }
  /**
   * The driver reports that this node's disk or event loop has become slow, or is healthy again. A slow leader
   * transfers its leadership to a healthy member, and a slow follower campaigns later. A hint, like `onUnreachable`.
   * Not answered.
   */
  | { readonly type: "health"; readonly slow: boolean }
  /**
   * A hint from the driver: the link to the member `at` has a backlog, but is still delivering data. A leader that
   * waits for that member then does not step down (log-L10). Not answered.
   */
  | { readonly type: "arriving"; readonly at: NodeId }
  /**
   * A hint: the member `at` has passed on a command or a read, and waits for the entries that answer it. A leader then
   * holds no messages back from that member (log-L11). Not answered.
   */
  | { readonly type: "waiting"; readonly at: NodeId }
  /** A hint: the member `at`, which may be this one, has begun long work and sends nothing meanwhile (log-L14). */
  | { readonly type: "busy"; readonly at: NodeId }
  /**
   * The caller has found out that the entries up to `index` are committed (log-D16). `index` is at most the log's
   * `heldIndex`. Not answered.
   */
  | { readonly type: "counted"; readonly index: Index }
  /**
   * Sent right after a restart: the entries up to `index` are on this node's disk and are known to be committed. The
   * log outputs them without waiting for a leader, but stops at the first entry that the disk has lost. Not answered.
   */
  | { readonly type: "committed"; readonly index: Index };

/**
 * A rejected request. If `definite` is true, the request had no effect and never will. Otherwise its outcome is
 * unknown, and the command may still be committed.
 */
export interface Rejected {
  readonly type: "rejected";
  readonly reason:
    | "notLeader"
    | "lostLeadership"
    | "overloaded"
    | "transferring"
    | "tooLarge"
    | "timeout"
    | "stale"
    | "sealed"
    | "stopped"
    /** The cluster version does not allow the command yet. */
    | "unsupported";
  readonly leader: NodeId | undefined;
  readonly definite: boolean;
}

export type LogResponse =
  | { readonly type: "committed"; readonly index: Index; readonly term: Term }
  /** A read is linearizable once everything up to `index` is applied. */
  | { readonly type: "readable"; readonly index: Index }
  | { readonly type: "transferred"; readonly leader: NodeId }
  /** The configuration of the entry at `index` is committed and is the only one in force. */
  | { readonly type: "reconfigured"; readonly index: Index; readonly configuration: Configuration }
  | { readonly type: "sealed"; readonly index: Index; readonly term: Term }
  | { readonly type: "installed" }
  | ChangeRefused
  | Rejected;

export type Role = "follower" | "candidate" | "leader" | "learner";

/** The outputs of a log. Each committed entry is output once, in order. */
export type LogOutput =
  | { readonly type: "committed"; readonly index: Index; readonly entries: readonly Entry[] }
  | { readonly type: "role"; readonly role: Role; readonly term: Term; readonly leader: NodeId | undefined }
  /**
   * The configuration at `index` is now in force, and the driver should connect to its members. The log outputs this
   * when the configuration takes effect, and again when it is committed. It also does so when a truncation puts an
   * earlier configuration back in force, but not for a configuration recovered from disk.
   */
  | {
      readonly type: "configuration";
      readonly index: Index;
      readonly configuration: Configuration;
      readonly committed: boolean;
    }
  /**
   * The member `to` needs entries that are compacted, so it must be sent a snapshot at index `atLeast` or later.
   * `sources` lists the members that can send one, including this node, with the least busy first.
   */
  | {
      readonly type: "snapshotWanted";
      readonly to: NodeId;
      readonly atLeast: Index;
      readonly sources: readonly NodeId[];
    }
  /** The snapshot of an `install` request replaces everything applied so far. */
  | { readonly type: "installed"; readonly meta: SnapshotMeta };

/** A disk record which says that the log continues after a snapshot. Every engine has this kind of record. */
export interface SnapshotRecord {
  readonly type: "snapshot";
  readonly meta: SnapshotMeta;
}

export function isSnapshot(record: { readonly type: string }): record is SnapshotRecord {
  return record.type === "snapshot";
}

/**
 * The types that a log exchanges with its driver. Requests, responses and outputs are the same for all engines. Each
 * engine defines its own messages and timers, and most of its records and notes.
 */
export interface LogVocabulary extends Vocabulary {
  Record: { readonly type: string } | SnapshotRecord;
  Request: LogRequest;
  Response: LogResponse;
  Output: LogOutput;
  Note: { readonly type: string };
}

/** The replication state of a member, as tracked by the leader. */
export interface PeerStatus {
  readonly node: NodeId;
  /** The member's durable log matches the leader's up to this index (Raft's `matchIndex`). */
  readonly match: Index;
  /** Whether the member has answered recently. */
  readonly active: boolean;
  readonly slow: boolean;
  /** The replication state of the member, in the engine's terms. For display. */
  readonly state: string;
}

export interface OrderedLog<L extends LogVocabulary> extends Process<L> {
  readonly role: Role;
  /** The node's term, the round of its ballot, or its epoch. */
  readonly term: Term;
  readonly leader: NodeId | undefined;
  readonly commitIndex: Index;
  readonly lastIndex: Index;
  /** The index up to which this node has every entry, committed or not, with none lost or missing. */
  readonly knownIndex: Index;
  /**
   * Indices of the entries that were lost to disk damage and are not repaired yet. Undefined for an engine that refuses
   * to start with a damaged log.
   */
  readonly damaged?: ReadonlySet<Index> | undefined;
  /** The configuration in force, committed or not. Joint while `outgoing` has members. */
  readonly configuration: Configuration;
  /** Index of the entry that contains `configuration`, or 0 for the initial configuration. */
  readonly configurationIndex: Index;
  /** The replication state of the other members. Empty unless this node leads. */
  readonly peers: readonly PeerStatus[];
  /** Whether this node leads, but has been unable to commit for several seconds (log-L10). */
  readonly isStalled?: boolean;
  /**
   * Names the leader, its term and its configuration, while this node may take part in a quorum that a follower counts
   * (log-L13). Undefined while only the leader may count.
   */
  readonly view: string | undefined;
  /** While there is a view: the entries up to this one equal the leader's, and have been handed to the disk. */
  readonly heldIndex: Index;

  /** Whether the nodes for which `holds` returns true form a quorum that can commit an entry. */
  isQuorum(holds: (node: NodeId) => boolean): boolean;

  /** Returns the highest number that such a quorum has reached, where `reached` gives each node's number. */
  reachedByQuorum(reached: (node: NodeId) => number): number;

  /**
   * Called right after the start if this node is running this log for the first time. The node has never answered a
   * leader, so it cannot have extended any leader's lease, and may vote at once. A log without leases need not
   * implement this.
   */
  markNew?(): void;

  /**
   * Called before `onMessage`, so that the log can adapt its timeouts to a slow cluster (log-L12). Without these calls
   * it keeps the fixed timeouts of its paper, which is what a lesson or a model checker wants.
   */
  noteMessage?(ctx: { readonly self: NodeId; readonly now: number }, from: NodeId): void;

  /**
   * Moves on to the term of a snapshot's sender, if that is later than this node's (raft-R23). A log need not implement
   * this if a deposed leader cannot contradict its snapshot.
   */
  adoptTerm?(ctx: Context<L>, term: Term): void;

  /**
   * During recovery, hands over the entry at `index`, which will then not be output. It must be the first entry that
   * the caller does not have, and the caller must know that it is committed (log-D15). Returns undefined if the disk
   * has lost the entry, or if it is a seal, which takes effect only after the start.
   */
  recoverCommitted?(index: Index): Entry | undefined;

  /**
   * From now on, the log promotes a learner by itself only if it is among `nodes`. By default, catching up is enough.
   */
  limitPromotions?(nodes: readonly NodeId[]): void;

  /** Returns the entries `first` to `last`, both included, which must be in this log. */
  entries(first: Index, last: Index): readonly Entry[];

  /** The first index that {@link snapshotMeta} accepts. Defaults to 0. */
  readonly start?: Index;

  /** Describes a snapshot of the state after the entry at `index`, which must be committed. */
  snapshotMeta(index: Index): SnapshotMeta;

  /**
   * Drops the entries up to `meta.index`, which a snapshot covers. The newest `keepBytes` of those entries stay in the
   * log, and so do all entries after index `keepAfter`.
   */
  compact(meta: SnapshotMeta, keepBytes: number, keepAfter: Index): void;

  /**
   * Returns the records for a checkpoint. Recovering them restores the snapshot position in `meta` and the log after
   * it.
   */
  image(meta: SnapshotMeta): readonly L["Record"][];
}
