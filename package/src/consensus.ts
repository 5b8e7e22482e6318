/**
 * `open`, which replicates your own state machine with Raft, Multi-Paxos or Zab. The protocols themselves are here too,
 * for the simulator, together with single-decree Paxos.
 * @module quorate/consensus
 */

export type { InitialMembers, LeaderSettings, OrderedLog } from "@quorate/consensus";
export {
  MultiPaxos,
  type MultiPaxosConfig,
  multiPaxosDefaults,
  type MultiPaxosVocabulary,
  Synod,
  synodCodecs,
  type SynodVocabulary,
} from "@quorate/consensus/paxos";
export { Raft, raftDefaults, type RaftVocabulary } from "@quorate/consensus/raft";
export {
  broadcastChannelTransport,
  type Endpoint,
  indexedDbStorage,
  memoryStorage,
  messagePortTransport,
  type Storage,
  type Transport,
  type WebSocketOptions,
  webSocketRelay,
  webSocketTransport,
} from "@quorate/host/portable";
export { Zab, zabDefaults, type ZabVocabulary } from "@quorate/consensus/zab";

export { type CallOptions, type CloseOptions, QuorateError } from "@quorate/calls";
export type { Log as Logger } from "@quorate/net/log";

export { backupOf } from "@quorate/replica/open/backups";
export { type Chunks, type CommandCodec, type Machine, Refusal } from "@quorate/replica/open/machine";
export { open, type OpenOptions } from "@quorate/replica/open/open";
export type {
  AddMemberOptions,
  BackupOptions,
  MemberInfo,
  ReadOptions,
  ReplicaEvents,
  ReplicaStatus,
  RunningReplica,
  UpdateMemberOptions,
} from "@quorate/replica/open/running-replica";
