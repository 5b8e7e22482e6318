export type {
  AtomicCommit,
  CommitOutput,
  CommitRequest,
  CommitResponse,
  CommitVocabulary,
} from "./atomic-commit.ts";
export type { Outcome, TxId, Vote } from "./outcome.ts";
export { COMMIT_DEFAULTS, type CommitConfig } from "./config.ts";
export { parseTxId, txId, type TxName } from "./tx-id.ts";
export {
  type Presumption,
  TWO_PHASE_DEFAULTS,
  TwoPhaseCommit,
  type TwoPhaseConfig,
} from "./two-phase-commit.ts";
export { commitCodecs, messageCodec, recordCodec } from "./wire.ts";
export { PAXOS_COMMIT_DEFAULTS, PaxosCommit, type PaxosCommitConfig } from "./paxos-commit.ts";
export {
  THREE_PHASE_DEFAULTS,
  ThreePhaseCommit,
  type ThreePhaseConfig,
} from "./three-phase-commit.ts";
export { Acceptor } from "./acceptor.ts";
export type { Ballot } from "./ballot.ts";
export type { Accepted, PendingState } from "./messages.ts";
export type { Poll } from "./poll.ts";
export { type Move, quorumMove, type States } from "./termination.ts";
export { type Branch, CommitNode, type Parties } from "./commit-node.ts";
export { commitFormat } from "./format.ts";
export { Agreement, commitInvariants } from "./invariants.ts";
