/** Messages, records and requests of the anti-entropy process. */

import { incarnationCodec, type IncarnationRecord, type VersionVector, versionVectorCodec } from "@quorate/clocks";
import { bool, bytes, type Codec, list, type NodeId, type VocabularyOf, union } from "@quorate/kernel";

import { type CrdtErrorCode } from "../errors.ts";

export type SyncMessage =
  /**
   * Consecutive deltas, which the receiver merges only if it has reached the version `after`. They travel in one
   * message, because separate ones could be reordered.
   */
  | { readonly type: "changes"; readonly after: VersionVector; readonly deltas: readonly Uint8Array[] }
  /** The full state, for nodes that lack more than the recent deltas. */
  | { readonly type: "state"; readonly bytes: Uint8Array }
  /**
   * Reports the sender's durable version, which acknowledges all changes in it. Unless `answer` is set, the receiver
   * replies with its own version and any newer changes.
   */
  | { readonly type: "digest"; readonly version: VersionVector; readonly answer: boolean };

/** The records in a node's log: its actor, and every change that it has made or merged. */
export type SyncRecord =
  | { readonly type: "actor"; readonly incarnation: IncarnationRecord }
  | { readonly type: "merged"; readonly bytes: Uint8Array };

export type SyncRequest<Command> =
  /** Edits the value. `wallMs` is the caller's wall clock. */
  | { readonly type: "edit"; readonly command: Command; readonly wallMs: number }
  | { readonly type: "read" }
  /** Removes a node from the peers: garbage collection no longer waits for it, and its messages are ignored. */
  | { readonly type: "evict"; readonly node: NodeId };

export type SyncResponse<Value> =
  /** The edit is durable at this node and will reach the others. */
  | { readonly type: "edited"; readonly version: VersionVector }
  /** The edit was not made: this node has no state yet and has reached no other node. Retry. */
  | { readonly type: "joining" }
  | { readonly type: "value"; readonly value: Value }
  | { readonly type: "evicted" };

export type SyncNote =
  | { readonly type: "sentState"; readonly to: NodeId; readonly bytes: number }
  | { readonly type: "gap"; readonly from: NodeId }
  | { readonly type: "refused"; readonly from: NodeId; readonly code: CrdtErrorCode }
  | { readonly type: "collected"; readonly entries: number }
  | { readonly type: "renewed"; readonly actor: string }
  | { readonly type: "joined" };

export type SyncVocabulary<Command, Value> = VocabularyOf<{
  Message: SyncMessage;
  Timer: "gossip";
  Record: SyncRecord;
  Request: SyncRequest<Command>;
  Response: SyncResponse<Value>;
  Output: { readonly type: "changed" };
  Note: SyncNote;
}>;

export const syncMessageCodec: Codec<SyncMessage> = union<SyncMessage>({
  changes: [1, { after: versionVectorCodec, deltas: list(bytes) }],
  state: [2, { bytes }],
  digest: [3, { version: versionVectorCodec, answer: bool }],
});

export const syncRecordCodec: Codec<SyncRecord> = union<SyncRecord>({
  actor: [1, { incarnation: incarnationCodec }],
  merged: [2, { bytes }],
});
