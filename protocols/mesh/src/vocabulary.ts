/** Configuration, messages, records and requests of a member of the mesh. */

import type { Actor, Dot, VersionVector } from "@quorate/clocks";
import type { BroadcastVocabulary, SwimVocabulary } from "@quorate/gossip";
import type { Context, NodeId, VocabularyOf, RequestId } from "@quorate/kernel";

import type { Change, Collection, Increment, Write } from "./change.ts";
import type { Generation } from "./generation.ts";
import type { StateHeader } from "./causal-replica.ts";
import type { Rows } from "./table.ts";
import type { MessageBatch, Publication } from "./message-store.ts";

export interface MeshConfig {
  /** The member's display name. Members are identified by their actors, so two may have the same name. */
  readonly name: string;
  /** The tags with which this member starts. By default it has none. */
  readonly tags?: Tags;
  /** The addresses through which this member joins. Each is retried as long as no member has that address. */
  readonly seeds: readonly NodeId[];
  /** The wall clock when the process starts, in milliseconds. */
  readonly wallMs: number;
  /** Time for which an actor must be absent before it is pruned. */
  readonly pruneAfterMs: number;
  /**
   * Interval between SWIM's probes, and between anti-entropy digests. It should be a small fraction of `pruneAfterMs`.
   */
  readonly intervalMs: number;
  /**
   * Size limit of the buffer of recent changes, and of the buffer of out-of-order changes. The log on disk is also not
   * checkpointed until it has reached this size.
   */
  readonly bufferBytes: number;
  /**
   * How many bytes of the latest published messages a member keeps at least, in order to send them again. A burst of
   * this size reaches every member, although the connections drop what they cannot queue. By default it is six times
   * `bufferBytes`.
   */
  readonly burstBytes?: number;
  /** Whether the data is persisted. */
  readonly isDurable: boolean;
}

/** Labels that describe a member to the others, such as its role or the URL of its HTTP server. */
export type Tags = { readonly [tag: string]: string };

export interface Member {
  readonly name: string;
  /** The `host:port` at which the member listens for other members. */
  readonly address: NodeId;
  readonly tags: Tags;
}

/**
 * The anti-entropy message: a summary of a member's state in constant size. The receiver replies with its own digest.
 */
export interface Digest {
  readonly type: "digest";
  readonly isReply: boolean;
  /**
   * The id of the sender's generation, which is its set of pruned actors. `proposal` and `round` identify the sender's
   * proposal for the next generation.
   */
  readonly generation: number;
  readonly proposal: number;
  readonly round: number;
  readonly weight: number;
  /** A hash of the sender's version vector. */
  readonly version: number;
  /**
   * Whether the sender's data has been unchanged for a whole interval. If it has, a difference between the digests is
   * unlikely to be just a change in flight.
   */
  readonly isQuiet: boolean;
  /** The sender's time of day. */
  readonly wallMs: number;
  /** In a reply, the `wallMs` of the digest that it answers. The two let the asking member compare the clocks. */
  readonly askedMs: number;
}

/** A seed's answer to the `hello` of a joining member. */
export interface Welcome {
  readonly type: "welcome";
  /** The address to which the `hello` was sent. It may be another name for the seed's own address. */
  readonly seed: NodeId;
  readonly actor: Actor;
  /** Which changes the seed has. */
  readonly held: StateHeader;
  /** The sequence number that the seed has reached for each publisher. The new member starts from there. */
  readonly cursors: VersionVector;
  /** Whether the seed has not completed its own join, so that it may still lack the mesh's data. */
  readonly isJoining: boolean;
  /** The addresses of a few other members, to which the new one can turn if the seed fails after this answer. */
  readonly others: readonly NodeId[];
}

/** Who has answered a join: no seed, only seeds that were joining too, or at least one that had joined. */
export type Found = "nobody" | "newcomers" | "members";

export interface SeedFailure {
  readonly address: NodeId;
  readonly reason: "unreachable" | "no answer in time";
}

/** Asks the receiver to take over the data of the sender, which is leaving. */
export interface HandoverRequest {
  readonly type: "handoverRequest";
  /** The address to which the request was sent. It may be another name for the receiver's own address. */
  readonly recipient: NodeId;
  readonly held: StateHeader;
  readonly actor: Actor;
  /** The number of messages that the sender has published. */
  readonly published: number;
}

/** Asks for the pieces of the state from `offset` on. The asking member chooses an `id` for each transfer. */
export interface Pull {
  readonly type: "pull";
  readonly id: number;
  readonly offset: number;
  /** Whether the member has asked for this offset before, and has had no answer yet. */
  readonly isRetry: boolean;
}

/** A piece of a snapshot of the sender's state, in answer to a {@link Pull} with the same `id`. */
export interface Piece {
  readonly type: "piece";
  readonly id: number;
  /** A random number that identifies the snapshot, so that pieces of two snapshots are never mixed. */
  readonly nonce: number;
  readonly offset: number;
  /** The length of all pieces' `rows` together. */
  readonly total: number;
  /** Only the first piece has the header. */
  readonly header: StateHeader | undefined;
  /** The sender's {@link PruningState.weight}. */
  readonly weight: number;
  readonly rows: Rows;
  /** Whether this is the last piece of the answer, so that the receiver has to ask for more. */
  readonly endsRun: boolean;
}

/** The messages that repair losses of published messages. `messaging.ts` explains their use. */
export type MessagingMessage =
  /** The sequence number that the sender has reached for each publisher. */
  | { readonly type: "cursors"; readonly cursors: VersionVector }
  | Resend
  /** Tells a publisher that the sender has had to skip this many of its messages. */
  | { readonly type: "skipped"; readonly count: number }
  | {
      readonly type: "resent";
      readonly publisher: Actor;
      /** The sender does not keep the messages up to this number. Only if it is the publisher are they lost. */
      readonly dropped: number;
      /** Those messages were published at least this long ago. */
      readonly droppedAgeMs: number;
      /** Each batch was published at least `ageMs` ago. */
      readonly batches: readonly { readonly batch: MessageBatch; readonly ageMs: number }[];
    };

/** Asks for a publisher's messages that follow the sequence number `after`. */
export interface Resend {
  readonly type: "resend";
  readonly publisher: Actor;
  readonly after: number;
  /** How many messages the sender wants. The answer may have more or fewer, because its size has bounds (mesh-R21). */
  readonly count: number;
}

export type MeshMessage =
  | { readonly type: "swim"; readonly message: SwimVocabulary["Message"] }
  | { readonly type: "tree"; readonly message: BroadcastVocabulary["Message"] }
  /** The sender's own changes and messages. In a small mesh it sends them straight to every other member. */
  | { readonly type: "written"; readonly changes: readonly Change[] }
  | { readonly type: "published"; readonly batch: MessageBatch }
  /** A message for the receiver alone. It has no sequence number, so it is not sent again if it is lost. */
  | ({ readonly type: "direct"; readonly name: string } & Publication)
  /** Asks a seed what it holds. */
  | { readonly type: "hello"; readonly seed: NodeId }
  | Welcome
  | HandoverRequest
  /** Answers a `handoverRequest`: the sender now has that data, or refuses because it is leaving too. */
  | { readonly type: "handoverReply"; readonly recipient: NodeId; readonly isAccepted: boolean }
  | MessagingMessage
  | Digest
  | { readonly type: "proposal"; readonly proposal: Generation; readonly ageMs: number }
  /** The sender's version vector. The receiver answers with the `changes` that the sender lacks, or with an `offer`. */
  | {
      readonly type: "version";
      readonly isReply: boolean;
      readonly generation: number;
      readonly version: VersionVector;
    }
  /**
   * Changes that the receiver lacks. If `isComplete` is false, the receiver sends its version again to get the next
   * ones.
   */
  | { readonly type: "changes"; readonly changes: readonly Change[]; readonly isComplete: boolean }
  /**
   * Invites the receiver to `pull` the whole state. In answer to a `version`, `gaps` has the next change of each actor
   * that the receiver lacked and the sender no longer keeps. In answer to a `want`, it is `undefined`.
   */
  | { readonly type: "offer"; readonly gaps: readonly Dot[] | undefined }
  /** Asks for an `offer`, because the sender needs the state of the receiver's generation. */
  | { readonly type: "want" }
  | Pull
  | Piece
  /**
   * Asks the receiver to confirm the actor's changes up to `dot`. It answers with `confirmed` each time it has stored
   * more of them. `mustFetch` tells it not to wait for the broadcast, but to ask for the changes that it lacks.
   */
  | { readonly type: "confirm"; readonly dot: Dot; readonly mustFetch: boolean }
  | { readonly type: "confirmed"; readonly dot: Dot };

/** The state of pruning that survives a restart. */
export interface PruningState {
  /**
   * The proposal for which actors to prune next. `FIRST` means that there is none. A proposal that prunes nothing
   * serves to withdraw the proposals of earlier rounds.
   */
  readonly proposal: Generation;
  /** How long the pruning proposal has been unchanged. Only time in which members were running counts. */
  readonly ageMs: number;
  /**
   * The total running time of all members, in milliseconds. If two sides of a partition have pruned conflicting sets of
   * actors, the side with the greater weight wins.
   */
  readonly weight: number;
}

export type MeshRecord =
  | { readonly type: "changes"; readonly changes: readonly Change[] }
  /** Starts a full state, whose `rows` follow. They have no effect unless a `merge` record completes them. */
  | { readonly type: "state" }
  | { readonly type: "rows"; readonly rows: Rows }
  /** Joins the rows with the replica's state, or replaces that state. Then `changes` are applied. */
  | {
      readonly type: "merge";
      readonly header: StateHeader;
      readonly isJoin: boolean;
      readonly changes: readonly Change[];
    }
  | { readonly type: "prune"; readonly generation: Generation }
  | ({ readonly type: "pruningState"; readonly actor: Actor } & PruningState);

export type MeshRequest =
  /**
   * Joins the mesh. The request is answered once each seed has answered or failed, and this member has what each held
   * when it answered. While that data is out of reach, the request waits.
   */
  | { readonly type: "join" }
  /** Replaces the seeds, because the addresses behind their names have changed. Answered at once. */
  | { readonly type: "seeds"; readonly addresses: readonly NodeId[] }
  /**
   * Says that the host has changed `ctx.self`, because it has learned this member's real address. That is allowed only
   * before the member has met another one (mesh-R16). Answered at once.
   */
  | { readonly type: "moved" }
  /** Replaces this member's tags. Answered at once. */
  | { readonly type: "tags"; readonly tags: Tags }
  /** Broadcasts a message to all members, including this one. Answered at once. */
  | ({ readonly type: "publish" } & Publication)
  /**
   * Sends a message that only the member at `to` needs. A small mesh sends it to that member alone, and does not repair
   * its loss. A large one publishes it (mesh-R28). Answered at once.
   */
  | ({ readonly type: "tell"; readonly to: NodeId } & Publication)
  /** Writes or deletes a key. It takes effect on the local replica and is answered at once. */
  | ({ readonly type: "write" } & Write)
  | ({ readonly type: "increment" } & Increment)
  /** Removes all entries of a key. Unlike a `write`, it also removes other members' presence entries. */
  | { readonly type: "delete"; readonly collection: Collection; readonly key: string }
  /** Corrects the member's time of day, which decides when expired entries are removed. Answered at once. */
  | { readonly type: "clock"; readonly wallMs: number }
  /** Waits until `replicas` members, including this one, have stored all of this member's earlier writes. */
  | { readonly type: "replicate"; readonly replicas: number; readonly timeoutMs: number }
  /** Stops asking for the confirmations that a `replicate` request waits for. That request then gets no response. */
  | { readonly type: "abandon"; readonly request: RequestId }
  /** Waits until a member that stays has all of this member's data. Request it before `leave`, and write no more. */
  | { readonly type: "handOver" }
  /** Ends this member's presence, and tells the others that it has left. */
  | { readonly type: "leave" };

export type MeshResponse =
  | { readonly type: "done" }
  /** The join is complete. The member keeps trying the seeds that have failed. */
  | { readonly type: "joined"; readonly found: Found; readonly failures: readonly SeedFailure[] }
  /** No member has taken the data over, because all others are leaving too or cannot be reached, or there are none. */
  | { readonly type: "last"; readonly hasLostRecipient: boolean }
  | { readonly type: "timeout"; readonly replicas: number }
  /** The other members pruned this one as absent while the request waited, so its writes may be lost. */
  | { readonly type: "pruned" }
  | { readonly type: "stopped" };

export type MeshOutput =
  | { readonly type: "change"; readonly collection: Collection; readonly keys: readonly string[] }
  /** Another member has joined, has left, or has changed its tags (`update`). */
  | { readonly type: "join" | "leave" | "update"; readonly member: Member }
  /** Delivers a publisher's next messages. */
  | { readonly type: "messages"; readonly batch: MessageBatch }
  /** Delivers a message that the member with this name has sent to this one alone. */
  | ({ readonly type: "direct"; readonly name: string } & Publication)
  /** This member skips a publisher's next `count` messages, because they are no longer kept. */
  | { readonly type: "missed"; readonly publisher: Actor; readonly count: number }
  /**
   * The member at this address has skipped `count` of this member's messages, because they were no longer kept here.
   */
  | { readonly type: "undelivered"; readonly address: NodeId; readonly count: number }
  /** This member's clock is at least this far ahead of most others', or behind them if the number is negative. */
  | { readonly type: "clock"; readonly aheadMs: number }
  /** The other members have pruned this one as absent. It continues under a new identity. */
  | { readonly type: "pruned" };

export type MeshNote =
  | { readonly type: "swim"; readonly note: SwimVocabulary["Note"] }
  | { readonly type: "tree"; readonly note: BroadcastVocabulary["Note"] }
  | { readonly type: "wrote"; readonly change: Change; readonly request: MeshRequest }
  /** The member passes over a publisher's messages up to `last`, because they are from before its time. */
  | { readonly type: "history"; readonly publisher: Actor; readonly last: number }
  /** The member is about to remove entries that have expired at this time of day. */
  | { readonly type: "sweep"; readonly wallMs: number }
  | { readonly type: "prune" | "join" | "rebase"; readonly generation: Generation };

export type MeshVocabulary = VocabularyOf<{
  Message: MeshMessage;
  Timer:
    | "tick"
    | "seeds"
    | "gap"
    | "confirm"
    | "sweep"
    | "report"
    | "repair"
    | `swim:${SwimVocabulary["Timer"]}`
    | `tree:${BroadcastVocabulary["Timer"]}`;
  Record: MeshRecord;
  Request: MeshRequest;
  Response: MeshResponse;
  Output: MeshOutput;
  Note: MeshNote;
}>;

export type Ctx = Context<MeshVocabulary>;
