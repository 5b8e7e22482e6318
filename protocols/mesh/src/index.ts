export {
  type Change,
  type Collection,
  collectionOf,
  DATA_TYPES,
  type DataType,
  type Entry,
  hasExpired,
  nameOf,
  NEVER,
  typeOf,
} from "./change.ts";
export { CLOCK_TOLERANCE_MS } from "./clock-check.ts";
export { meshMessageCodec, meshRecordCodec } from "./codec.ts";
export { Confirmations } from "./confirmations.ts";
export { type Generation, isPruned } from "./generation.ts";
export { Handover } from "./handover.ts";
export { Joining } from "./joining.ts";
export { metaOf } from "./membership.ts";
export { MeshNode, type MeshParts } from "./mesh-node.ts";
export type { MessageBatch, Publication } from "./message-store.ts";
export { Messaging } from "./messaging.ts";
export { ownerOf } from "./ownership.ts";
export { Pruning } from "./pruning.ts";
export { CausalReplica } from "./causal-replica.ts";
export { Expiry } from "./expiry.ts";
export type { Store } from "./store.ts";
export type {
  Found,
  Member,
  MeshConfig,
  MeshMessage,
  MeshNote,
  MeshOutput,
  MeshRequest,
  MeshResponse,
  MeshVocabulary,
  SeedFailure,
  Tags,
} from "./vocabulary.ts";
