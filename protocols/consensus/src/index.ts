export { type Engine, type LogSettings } from "./engine.ts";
export { firstSnapshot, type FoundingState, foundingRecords, type NewGroup, openFoundingState } from "./founding.ts";
export { type EngineName, engines, isEngineName, virtualLog, virtualLogPlaceholder } from "./engines.ts";
export type { LeaderNote } from "./leader/context.ts";
export { LEADER_TIMES, type LeaderSettings } from "./leader/settings.ts";
export { VirtualLog } from "./virtual-log/virtual-log.ts";
export { writeMove } from "./virtual-log/move.ts";
export { virtualLogMessageCodec, virtualLogRecordCodec } from "./virtual-log/wire.ts";
export type { VirtualLogNote, VirtualLogVocabulary } from "./virtual-log/messages.ts";
export type { Configuration, Entry, Generation, Index, SnapshotMeta, Term } from "./log/entry.ts";
export type { ObservedLog } from "./log/invariants.ts";
export type {
  LogOutput,
  LogRequest,
  LogResponse,
  LogVocabulary,
  OrderedLog,
  PeerStatus,
  Role,
} from "./log/ordered-log.ts";
export {
  type ChangeProblem,
  initialConfiguration,
  type InitialMembers,
  type MembershipChange,
  traitsOf,
} from "./membership/changes.ts";
export type { Hierarchy } from "./membership/hierarchy.ts";
export { isQuorum, members, reachedByQuorum } from "./membership/quorum.ts";
export { NodeReplica, NEW_DISK } from "./replica/node-replica.ts";
export { logLimits, REPLICA_DEFAULTS, type ReplicaConfig } from "./replica/config.ts";
export {
  RowSnapshotSink,
  RowSnapshotSource,
  PADDING,
  unknownRow,
  type RowSink,
  type RowSource,
} from "./replica/snapshot-format.ts";
export type { ExternalState, PendingDigest, VersionedCommand } from "./replica/external-state.ts";
export { fencedToken } from "./replica/fence.ts";
export { replicaFormat } from "./replica/format.ts";
export { Replica } from "./replica/replica.ts";
export type { Applied, SnapshotSink, SnapshotSource, Preview, StateMachine } from "./replica/state-machine.ts";
export { replicaMessageCodec, replicaRecordCodec, replicaPlaceholder } from "./replica/wire.ts";
export type {
  Readiness,
  Once,
  ReplicaNote,
  ReplicaOutput,
  ReplicaRequest,
  ReplicaResponse,
  ReplicaVocabulary,
} from "./replica/messages.ts";
export { Slices, type Work } from "./replica/slices.ts";
export {
  type ValueDisk,
  type ValueFile,
  ValueLost,
  type ValueOwner,
  type Scanned,
  type ValueRef,
  type ValueSizes,
} from "./values/value-disk.ts";
export type { ValueName } from "./replica/state-machine.ts";
export { copyOf, restoreValue } from "./replica/value-repair.ts";
export { isValuePiece, omittedBy, type OnLost } from "./values/value-pieces.ts";
export { SimulatedValueDisk } from "./values/simulated-disk.ts";
export { type Hold, LARGE_VALUE_BYTES, Values } from "./values/values.ts";
export { copyState, receiveWithValues, snapshotWithValues } from "./values/whole-state.ts";
