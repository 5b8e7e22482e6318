/**
 * Atomic commitment: a transaction commits on all of its participants or on none.
 * @module quorate/commit
 */

export {
  type AtomicCommit,
  commitCodecs,
  type CommitOutput,
  type CommitRequest,
  type CommitResponse,
  type CommitVocabulary,
  type Outcome,
  PaxosCommit,
  type PaxosCommitConfig,
  ThreePhaseCommit,
  type ThreePhaseConfig,
  TwoPhaseCommit,
  type TwoPhaseConfig,
  type TxId,
  type Vote,
} from "@quorate/commit";
