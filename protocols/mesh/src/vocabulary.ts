/** Configuration, messages, records and requests of a member of the mesh. */

import type { Actor, Dot, VersionVector } from "@quorate/clocks";
import type { BroadcastVocabulary, JoinFailure, SwimVocabulary } from "@quorate/gossip";
import type { Context, NodeId, VocabularyOf } from "@quorate/kernel";

import type { Change, Collection, Entry, Write } from "./change.ts";
import type { Generation } from "./generation.ts";
import type { Snapshot } from "./replica.ts";

export interface MeshConfig {
  /** The name that other members show. Identity is the actor, so two members may have the same name. */
  readonly name: string;
  /** Addresses of members, tried until they are members. */
  readonly seeds: readonly NodeId[];
  /** The time of day at the start. */
  readonly wallMs: number;
  /** Time for which an actor must be absent before it is pruned. */
  readonly pruneAfterMs: number;
  /** Interval between SWIM's probes, and between digests. A small fraction of `pruneAfterMs`. */
  readonly intervalMs: number;
  /** Size of each buffer of changes, and the least size of a log that a checkpoint replaces. */
  readonly bufferBytes: number;
  /** Whether the data is persisted. */
  readonly isDurable: boolean;
}

export interface Member {
  readonly name: string;
  readonly address: NodeId;
}

/** A summary of constant size. Its receiver replies with its own. */
export interface Digest {
  readonly type: "digest";
  readonly isReply: boolean;
  /** Ids of the generation and of the proposal, and the round of that. */
  readonly generation: number;
  readonly proposal: number;
  readonly round: number;
  readonly weight: number;
  /** A hash of the version. */
  readonly version: number;
  /** The version has not changed for an interval, so a difference is no change on its way. */
  readonly isQuiet: boolean;
}

export type MeshMessage =
  | { readonly type: "swim"; readonly message: SwimVocabulary["Message"] }
  | { readonly type: "tree"; readonly message: BroadcastVocabulary["Message"] }
  | Digest
  | { readonly type: "proposal"; readonly proposal: Generation; readonly ageMs: number }
  /** Answered with `changes` or `offer`. */
  | {
      readonly type: "version";
      readonly isReply: boolean;
      readonly generation: number;
      readonly version: VersionVector;
    }
  | { readonly type: "changes"; readonly changes: readonly Change[] }
  /** The receiver lacks more than the recent changes, and may `pull` the `state`. */
  | { readonly type: "offer" }
  | { readonly type: "pull" }
  | { readonly type: "state"; readonly snapshot: Snapshot; readonly weight: number }
  /** Answered with `confirmed` whenever the receiver has stored more of the actor's changes up to the dot. */
  | { readonly type: "confirm"; readonly dot: Dot; readonly isRetry: boolean }
  | { readonly type: "confirmed"; readonly dot: Dot };

/** The state of pruning that survives a restart. */
export interface Progress {
  /** The next generation. The first generation stands for none; one that prunes nothing withdraws those of earlier rounds. */
  readonly proposal: Generation;
  /** Time for which the proposal has stood while members were running. */
  readonly ageMs: number;
  /** The running time of all members together, in milliseconds. */
  readonly weight: number;
}

export type MeshRecord =
  | { readonly type: "changes"; readonly changes: readonly Change[] }
  /** Replaces the state, once `count` entries have followed. */
  | ({ readonly type: "state"; readonly count: number } & Omit<Snapshot, "entries">)
  | { readonly type: "entries"; readonly entries: readonly Entry[] }
  | { readonly type: "prune"; readonly generation: Generation }
  | ({ readonly type: "progress"; readonly actor: Actor } & Progress);

export type MeshRequest =
  /** Answered when this member has the data of another one, or no seed that answers has any. */
  | { readonly type: "join" }
  /** Replaces the seeds, because the addresses behind their names have changed. Answered at once. */
  | { readonly type: "seeds"; readonly addresses: readonly NodeId[] }
  /** Takes effect in its step, and is answered at once. */
  | ({ readonly type: "write" } & Write)
  | { readonly type: "increment"; readonly collection: Collection; readonly amount: number }
  /** Answered when `replicas` members, this one included, have stored all earlier writes of this one. */
  | { readonly type: "replicate"; readonly replicas: number; readonly timeoutMs: number }
  | { readonly type: "leave" };

export type MeshResponse =
  | { readonly type: "done" }
  /** No seed has answered. The member works alone, and tries them again. */
  | { readonly type: "alone"; readonly failures: readonly JoinFailure[] }
  /** The data has not arrived in the time for a join. The member works without it until then. */
  | { readonly type: "incomplete" }
  | { readonly type: "timeout"; readonly replicas: number }
  /** This member was pruned in the meantime. */
  | { readonly type: "pruned" }
  | { readonly type: "stopped" };

export type MeshOutput =
  | { readonly type: "change"; readonly collection: Collection; readonly keys: readonly string[] }
  | { readonly type: "join" | "leave"; readonly member: Member }
  /** This member was pruned, and continues as a new one. */
  | { readonly type: "pruned" };

export type MeshNote =
  | { readonly type: "swim"; readonly note: SwimVocabulary["Note"] }
  | { readonly type: "tree"; readonly note: BroadcastVocabulary["Note"] }
  | { readonly type: "wrote"; readonly dot: Dot; readonly request: MeshRequest }
  | { readonly type: "prune" | "join" | "rebase"; readonly generation: Generation };

export type MeshVocabulary = VocabularyOf<{
  Message: MeshMessage;
  Timer:
    | "tick"
    | "join"
    | "confirm"
    | `swim:${SwimVocabulary["Timer"]}`
    | `tree:${BroadcastVocabulary["Timer"]}`;
  Record: MeshRecord;
  Request: MeshRequest;
  Response: MeshResponse;
  Output: MeshOutput;
  Note: MeshNote;
}>;

export type Ctx = Context<MeshVocabulary>;
