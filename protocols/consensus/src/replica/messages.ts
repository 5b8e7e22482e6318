/**
 * The types that a replica exchanges with the outside: its users' requests and responses, its records, and the messages
 * that replicas send each other apart from those of their logs.
 */

import type { Context, NodeId } from "@quorate/kernel";

import type { Index, SnapshotMeta } from "../log/entry.ts";
import type { LogOutput, LogRequest, LogResponse, LogVocabulary } from "../log/ordered-log.ts";
import type { ValueRef } from "../values/value-disk.ts";
import type { Quotas } from "./cluster-settings.ts";
import type { Digest } from "./digests.ts";

export type ReadLevel = "linearizable" | "lease" | "local" | "stale";

export type ReplicaRequest =
  | {
      readonly type: "execute";
      readonly command: Uint8Array;
      /** Milliseconds since 1970 by this node's clock, the only time that the state machine sees. */
      readonly timeMs: number;
      /** The command is executed at most once, however often it is submitted with this session and sequence. */
      readonly once: Once | undefined;
    }
  /** Opens a client session, whose name later commands pass in `once`. */
  | { readonly type: "open"; readonly timeMs: number }
  /**
   * Answered once the state machine may be read with the requested consistency:
   * - `linearizable`: the read sees every completed write.
   * - `lease`: also linearizable, as long as clocks drift less than the settings allow.
   * - `local`: may be stale, but never older than what this member has shown before. After a start, it waits until the
   *   replica has caught up once (replica-S25).
   * - `stale`: needs no quorum, and may go back in time. It waits only for the entries that this member knows to be
   *   committed.
   */
  | { readonly type: "read"; readonly level: ReadLevel }
  | { readonly type: "checkpoint" }
  /**
   * Makes a `NodeReplica` discard its state and fetch another member's. Rejected as `stale` if no member has a
   * usable state.
   */
  | { readonly type: "refresh"; readonly reason: string }
  /** Makes a `NodeReplica` ask these members whether they are ready, until `needed` of them are (replica-S33). */
  | { readonly type: "readinessCheck"; readonly members: readonly NodeId[]; readonly needed: number }
  /** Says that the next commands answer the member `at`, which has asked for them outside the replica. */
  | { readonly type: "waiting"; readonly at: NodeId }
  /** Makes a `NodeReplica` tell the others that its thread has begun long work (log-L14). */
  | { readonly type: "busy" }
  | LeaderRequest
  | Extract<LogRequest, { type: "health" | "arriving" }>;

/** Requests that only the leader can serve. Other nodes forward them. */
export type LeaderRequest = Extract<LogRequest, { type: "transfer" | "reconfigure" | "seal" }>;

export type LeaderResponse = Exclude<LogResponse, { type: "committed" | "readable" | "installed" }>;

/**
 * Identifies a command by its client session and its sequence number in that session, so that a retry is executed only
 * once.
 */
export interface Once {
  readonly session: string;
  readonly sequence: number;
}

/** The outcome of one command. */
export type Outcome<Result> =
  | { readonly type: "executed"; readonly result: Result }
  | { readonly type: "opened"; readonly session: string }
  /** The session has expired, or the node has restarted: it is unknown whether the command was executed. */
  | { readonly type: "sessionLost" };

export type ReplicaResponse<Result> =
  | Outcome<Result>
  | { readonly type: "readable"; readonly index: Index }
  | { readonly type: "checkpointed"; readonly index: Index }
  /**
   * The checkpoint request was refused, because too many are already waiting. They pile up while the replica is
   * receiving a snapshot.
   */
  | { readonly type: "checkpointRefused"; readonly waiting: number }
  /**
   * The command was not proposed. It needs a large value that is damaged on disk, and no reachable member has a good
   * copy.
   */
  | { readonly type: "valueLost"; readonly reason: string }
  | Readiness
  /** Acknowledges `health`, `arriving` and `refresh`. */
  | { readonly type: "noted" }
  | LeaderResponse;

/** The result of a readiness check among some members. */
export interface Readiness {
  readonly type: "readiness";
  /** Whether as many of them are ready as are needed. If so, the lists may be incomplete. */
  readonly hasMajority: boolean;
  /** The members that have not answered. */
  readonly absent: readonly NodeId[];
  /** The members that have answered, but have no leader, no usable state, or a machine that hangs. */
  readonly unready: readonly NodeId[];
}

export type ReplicaOutput =
  | Extract<LogOutput, { type: "role" | "configuration" }>
  /** The state machine has applied the log up to `index`. */
  | { readonly type: "applied"; readonly index: Index }
  /** A snapshot has replaced the whole state of the state machine. */
  | { readonly type: "restored"; readonly index: Index }
  /**
   * The replica has caught up after its start. Its state is now at least as new as before the restart, so it may serve
   * local reads.
   */
  | { readonly type: "caughtUp"; readonly index: Index }
  /**
   * The replica has stopped serving clients for the given `reason`, or has resumed if `reason` is "". `isPermanent`
   * means that only another software release can continue.
   */
  | { readonly type: "fault"; readonly reason: string; readonly isPermanent: boolean }
  /** The log has ended: commands that were not executed are refused as `sealed`. */
  | ({ readonly type: "sealed" } & Seal);

export type ReplicaNote =
  | { readonly type: "checkpoint"; readonly index: Index }
  | { readonly type: "snapshotSending"; readonly to: string; readonly index: Index }
  | { readonly type: "snapshotSent"; readonly to: string; readonly index: Index }
  | { readonly type: "snapshotFailed"; readonly to: string; readonly reason: string }
  /** Reports the progress of a large incoming snapshot: `bytes` have arrived so far. */
  | { readonly type: "snapshotArriving"; readonly from: string; readonly bytes: number }
  | { readonly type: "restored"; readonly index: Index }
  /** The received snapshot is not a valid state of this service. */
  | { readonly type: "snapshotRejected"; readonly from: string; readonly reason: string }
  /** A member forwarded bytes that are not a batch of known commands. They were dropped. */
  | { readonly type: "batchRejected"; readonly from: string }
  /**
   * This member cannot read a large value from its disk. `value` is the state machine's human-readable label for it.
   */
  | { readonly type: "valueDamaged"; readonly value: string; readonly reason: string }
  | { readonly type: "valueRepaired"; readonly value: string; readonly from: string; readonly bytes: number }
  /** A damaged value cannot be repaired for now, because none of the members that answered has a copy. */
  | { readonly type: "valueUnavailable"; readonly value: string }
  | Discarded;

/** The replica has found its state to be wrong, and does not use it until a snapshot replaces it. */
interface Discarded {
  readonly type: "discarded";
  readonly reason: string;
}

/** The status that each member regularly sends to the others, including the quotas that it is configured with. */
export interface Report extends Quotas {
  readonly type: "report";
  /** The latest cluster version that the sender's release supports. */
  readonly supported: number;
  /** The cluster version in the sender's state. */
  readonly version: number;
  /** Whether the sender's state is usable, so that it can send a snapshot. */
  readonly isUsable: boolean;
  /** Whether the sender leads but cannot commit. Its followers then fail their health checks, too. */
  readonly isStalled: boolean;
  readonly digests: readonly Digest[];
  /**
   * Whether the sender's release can decode the message `busy`, and those with which a follower counts a quorum
   * (replica-S36). Members of earlier releases must not be sent any of them.
   */
  readonly countsQuorums?: boolean;
}

/** The sender's disk holds the log of the view's leader up to `index`. */
export interface Synced {
  readonly type: "synced";
  readonly view: string;
  readonly index: Index;
}

/** Asks a member whether it is in the sender's view. To the leader, it is also a request for a read index. */
export interface VouchRequest {
  readonly type: "vouchRequest";
  readonly view: string;
  readonly incarnation: number;
  readonly round: number;
}

/** The sender was in the view when the request arrived. `index` and `commit` count only if it is the leader. */
export interface Vouch extends Omit<VouchRequest, "type"> {
  readonly type: "vouch";
  /** The read index, which need not be committed yet. */
  readonly index: Index;
  readonly commit: Index;
}

/**
 * Asks a member whether it can serve clients. The answer repeats `incarnation` and `round`, so that an old one is not
 * counted.
 */
export interface ReadinessCheck {
  readonly type: "readinessCheck";
  readonly incarnation: number;
  readonly round: number;
}

export interface ReadinessReply extends Omit<ReadinessCheck, "type"> {
  readonly type: "readinessReply";
  readonly isReady: boolean;
}

/** Announces that the sender's checkpoint is due, that its machine is pausing for a snapshot, or neither. */
export interface SnapshotTurn {
  readonly type: "turn";
  readonly stage: "none" | "due" | "pausing";
  /** The sender's place in the queue of members that are due. */
  readonly ticket: number;
}

/** The entry that ends a log. Later entries have no effect. */
export interface Seal {
  readonly index: Index;
  readonly data: Uint8Array;
}

/** Identifies one transfer of a snapshot. */
export interface TransferId {
  readonly node: NodeId;
  /** The sender's incarnation: how many times it has started. */
  readonly incarnation: number;
  /** The transfer's number within the sender's incarnation. */
  readonly stream: number;
}

/** The trailer that follows a snapshot's last byte. */
export interface SnapshotEnd {
  readonly meta: SnapshotMeta;
  /** The `transferChecksum` of all pieces. */
  readonly checksum: number;
}

/** One chunk of a snapshot in transfer, as in Raft's `InstallSnapshot`. */
export interface Piece {
  /** Offset of the piece in the snapshot. */
  readonly offset: number;
  /**
   * The snapshot's bytes. The last piece has none of those, and holds the sender's term here instead (raft-R23).
   * Earlier builds send it empty and ignore what it holds, whereas they would reject a new field in the trailer.
   */
  readonly data: Uint8Array;
  /** The snapshot's trailer. Only the last piece has it. */
  readonly end: SnapshotEnd | undefined;
}

/**
 * A probe for lost snapshot pieces. It is an empty piece that is sent after the real ones. When it
 * arrives, any earlier piece that is still missing must have been lost.
 */
export const PROBE: Piece = { offset: Number.MAX_SAFE_INTEGER, data: new Uint8Array(0), end: undefined };

export function isProbe({ data, end }: Piece): boolean {
  return data.length === 0 && end === undefined;
}

type Transfer = Omit<TransferId, "node">;

export type PieceMessage = {
  readonly type: "piece";
  /**
   * Index of the last entry that the snapshot covers. It is 0 if the sender no longer has this transfer. No receiver
   * needs such a snapshot, so it drops the transfer too.
   */
  readonly index: Index;
  /** The `sentAt` of the request that this piece answers, or 0 if it was not requested. */
  readonly requestSentAt: number;
} & Transfer &
  Piece;

/** Asks another member for a large value that the sender's disk has lost, starting at byte `offset`. */
export interface ValueRequest {
  readonly type: "valueRequest";
  /** The name by which all members know the value. */
  readonly id: string;
  /** The asking member's local reference to the value. The answer repeats it. */
  readonly ref: ValueRef;
  readonly offset: number;
}

/** Answers a {@link ValueRequest}. */
export interface ValuePart extends Omit<ValueRequest, "type"> {
  readonly type: "valuePart";
  /** The last entry that the sender has applied completely. */
  readonly applied: Index;
  /** The requested bytes, with the length and CRC-32C of the whole value. Undefined if the sender has no good copy. */
  readonly part: { readonly length: number; readonly checksum: number; readonly data: Uint8Array } | undefined;
}

/** Messages between replicas, besides those of their logs. */
export type ReplicaPeerMessage =
  /** A batch for the leader to propose. */
  | { readonly type: "forward"; readonly batch: Uint8Array }
  /**
   * Asks the leader whether it has received the sender's batches up to `sequence`. If one is missing, the leader
   * answers with `batchLost`.
   */
  | { readonly type: "forwarded"; readonly incarnation: number; readonly round: number; readonly sequence: number }
  | { readonly type: "batchLost"; readonly incarnation: number; readonly round: number }
  /** Asks the leader for the index that a linearizable read must see. */
  | { readonly type: "readIndex"; readonly incarnation: number; readonly round: number }
  | { readonly type: "readAt"; readonly incarnation: number; readonly round: number; readonly index: Index }
  /**
   * Forwards a request that only the leader can serve. The leader's response repeats `incarnation` and `number`, so
   * that it can be matched with the request.
   */
  | {
      readonly type: "leaderRequest";
      readonly incarnation: number;
      readonly number: number;
      readonly request: LeaderRequest;
    }
  | {
      readonly type: "leaderResponse";
      readonly incarnation: number;
      readonly number: number;
      readonly answer: LeaderResponse;
    }
  | Synced
  /** The leader asks a follower to send `synced` to the member `by`. */
  | { readonly type: "syncWanted"; readonly by: NodeId }
  | VouchRequest
  | Vouch
  /** The sender's event loop is about to be blocked, so its silence should not cause an election (log-L14). */
  | { readonly type: "busy" }
  | Report
  | ReadinessCheck
  | ReadinessReply
  | SnapshotTurn
  | ValueRequest
  | ValuePart
  | PieceMessage
  /**
   * The receiver of a snapshot requests the pieces whose offsets are at least `from` and below `to`. It has all bytes
   * before `stored` on its disk.
   *
   * An empty range has two special meanings. Normally it requests a probe for lost pieces ({@link PROBE}). If `sentAt`
   * is 0, it says that the receiver is busy with another snapshot.
   */
  | ({
      readonly type: "pieceRequest";
      readonly stored: number;
      readonly from: number;
      readonly to: number;
      /** Time in milliseconds by the receiver's clock, which identifies the request. */
      readonly sentAt: number;
    } & Transfer)
  /**
   * The receiver of a snapshot ends the transfer, because it needs no more pieces or cannot use them. Its log is
   * committed up to `index`.
   */
  | ({ readonly type: "transferEnded"; readonly index: Index } & Transfer)
  /** The leader asks a follower to send a third node a snapshot of the state at `atLeast` or later. */
  | { readonly type: "sendSnapshot"; readonly to: NodeId; readonly atLeast: Index }
  /**
   * A follower's report to the leader about a snapshot that it was asked to send. The snapshot holds the state at
   * `index`.
   */
  | {
      readonly type: "snapshotStatus";
      readonly to: NodeId;
      readonly state: "sending" | "done" | "failed";
      readonly index: Index;
    };

export type ReplicaMessage<L extends LogVocabulary> =
  | { readonly type: "log"; readonly message: L["Message"] }
  | ReplicaPeerMessage;

/** A piece of a snapshot. The snapshot takes effect with the log's `snapshot` record, which follows the last piece. */
export interface PieceRecord {
  readonly type: "piece";
  readonly first: boolean;
  /**
   * Identifies the transfer, so that a restarted receiver can resume it. Set only in the first piece of a snapshot from
   * another node.
   */
  readonly origin: TransferId | undefined;
  readonly data: Uint8Array;
}

/**
 * A disk record which says that the entries up to `index` are committed. It is always written after those entries
 * (replica-S26).
 */
export interface CommittedRecord {
  readonly type: "committed";
  readonly index: Index;
}

export type ReplicaRecord<L extends LogVocabulary> =
  | { readonly type: "log"; readonly record: L["Record"] }
  /** Records the replica's incarnation, which increases with each start. */
  | { readonly type: "boot"; readonly incarnation: number }
  | PieceRecord
  /** The placeholder of a piece that the disk has lost. The snapshot's state is lost with it (replica-S28). */
  | { readonly type: "lostPiece" }
  | CommittedRecord
  | Discarded;

export interface ReplicaVocabulary<L extends LogVocabulary, Result> {
  Message: ReplicaMessage<L>;
  Timer: `log:${L["Timer"]}` | "retry" | "apply" | "pieces" | "report" | "values" | "storeCommit" | "turn";
  Record: ReplicaRecord<L>;
  Request: ReplicaRequest;
  Response: ReplicaResponse<Result>;
  Output: ReplicaOutput;
  Note: { readonly type: "log"; readonly note: L["Note"] } | ReplicaNote;
}

/** The context type of a replica's helper classes. It does not depend on the types of the log or the state machine. */
export type PartContext = Context<{
  Message: ReplicaPeerMessage;
  Timer: "pieces";
  Record: PieceRecord;
  Request: never;
  Response: LeaderResponse;
  Output: never;
  Note: ReplicaNote;
}>;
