export { leaderDefaults as raftDefaults, type LeaderSettings as RaftConfig } from "../leader/settings.ts";
export { raftEngine } from "./engine.ts";
export { raftFormat } from "./format.ts";
export { raftInvariants } from "./invariants.ts";
export type { RaftVocabulary } from "./messages.ts";
export { Raft } from "./raft.ts";
