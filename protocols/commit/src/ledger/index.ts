export type { AbortReason, LedgerCommand, LedgerResult, TxState } from "./commands.ts";
export { type Attempt, Commit, type CommitDriver, type DecidedAnswer, type Ending, nameAt } from "./commit.ts";
export {
  type CommitAnswer,
  type CommitRequest,
  Coordinator,
  type Executed,
  type LedgerReplica,
} from "./coordinator.ts";
export { abortAtDecider, outcomeAt, resolveOutcome } from "./decider.ts";
export { inspectDatabases, resolveAtDatabases } from "./inspection/database-inspection.ts";
export { inspectAtDecider } from "./inspection/decider-inspection.ts";
export { forgetLosses, withLosses } from "./inspection/decider-losses.ts";
export { inspect, type Listing, type TxView, viewOf } from "./inspection/inspection.ts";
export { encodeCommand, KEYSPACE, Ledger } from "./ledger.ts";
export {
  branchId,
  DATABASE_LEDGERS,
  isOfLedger,
  MAX_TIMEOUT_MS,
  mayBeForgotten,
  parseBranchId,
  parseTxId,
  PARTICIPANT_NAME,
  txIdOf,
  txOfBranch,
} from "./names.ts";
export { PARTICIPANT_TYPES, type ParticipantType, type Registration } from "./records.ts";
export {
  DatabaseRecovery,
  type DatabaseRecoveryOptions,
  type ParticipantHealth,
} from "./recovery/database-recovery.ts";
export { RECOVERY_DEFAULTS, type RecoveryEvent, type RecoveryOptions, type RecoveryTimes } from "./recovery/options.ts";
export { Recovery } from "./recovery/recovery.ts";
export {
  ANSWER_MS,
  type KeyPrepared,
  type KeyResource,
  type Marker,
  noAnswerWithin,
  type Resource,
  type ResourceBranch,
  type Resources,
} from "./resource.ts";
export { STEP_MS } from "./retained-keys.ts";
export { Future, orElse, type Reply, start, type Task, wait } from "./task.ts";
export { type LedgerClock, ownClock, sleep, Timeout, type Timers, withDeadline } from "./timers.ts";
