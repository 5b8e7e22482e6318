/**
 * Raft, Multi-Paxos and Zab, the replica that runs a state machine on each of them, and single-decree Paxos.
 * @module quorate/consensus
 */

export {
  type Applied,
  type InitialMembers,
  type LeaderSettings,
  type OrderedLog,
  Replica,
  REPLICA_DEFAULTS,
  type ReplicaConfig,
  type ReplicaRequest,
  type ReplicaResponse,
  type ReplicaVocabulary,
  type SnapshotSink,
  type SnapshotSource,
  type StateMachine,
} from "@quorate/consensus";
export {
  MultiPaxos,
  type MultiPaxosConfig,
  multiPaxosDefaults,
  type MultiPaxosVocabulary,
  Synod,
  type SynodVocabulary,
} from "@quorate/consensus/paxos";
export { Raft, raftDefaults, type RaftVocabulary } from "@quorate/consensus/raft";
export { Zab, zabDefaults, type ZabVocabulary } from "@quorate/consensus/zab";

export { execute, type JsonResult, JsonStateMachine } from "./json-state-machine.ts";
