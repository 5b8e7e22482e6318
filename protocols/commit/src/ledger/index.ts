export { type Attempt, Commit, type CommitDriver, type Ending, nameAt } from "./commit.ts";
export { outcomeAt, resolveOutcome } from "./decider.ts";
export { inspectDatabases, resolveAtDatabases } from "./inspection/database-inspection.ts";
export { inspectAtDecider } from "./inspection/decider-inspection.ts";
export { forgetHeuristics, withHeuristics } from "./inspection/heuristic-outcomes.ts";
export { LateCommits, type PreparedList } from "./late-commits.ts";
export type { Listing, TxView } from "./inspection/views.ts";
export {
  branchId,
  LEDGER_LENGTH,
  MAX_TIMEOUT_MS,
  mayBeForgotten,
  parseBranchId,
  parseTxId,
  PARTICIPANT_NAME,
  txIdOf,
  txOfBranch,
} from "./names.ts";
export { DatabaseRecovery, type ParticipantHealth } from "./recovery/database-recovery.ts";
export { RECOVERY_DEFAULTS, type RecoveryEvent, type RecoveryOptions, type RecoveryTimes } from "./recovery/options.ts";
export {
  ANSWER_MS,
  type CommitAnswer,
  type Marker,
  noAnswerWithin,
  type Resource,
  type ResourceBranch,
  type Resources,
} from "./resource.ts";
export { Future, type Reply, start, type Task, wait } from "./task.ts";
export { Timeout, type Timers, withDeadline } from "./timers.ts";
