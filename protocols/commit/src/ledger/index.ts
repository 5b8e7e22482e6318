export type { LedgerCommand, LedgerResult } from "./commands.ts";
export { Commit, type DecidedAnswer, type Ending, nameAt } from "./commit.ts";
export {
  type CommitRequest,
  Coordinator,
  type Executed,
  type LedgerReplica,
} from "./coordinator.ts";
export { outcomeAt, resolveOutcome } from "./decider.ts";
export { inspectAtDecider } from "./inspection/decider-inspection.ts";
export { forgetLosses, withLosses } from "./inspection/decider-losses.ts";
export { inspect, type Listing, type TxView, viewOf } from "./inspection/inspection.ts";
export { encodeCommand, KEYSPACE, Ledger } from "./ledger.ts";
export {
  branchId,
  MAX_TIMEOUT_MS,
  mayBeForgotten,
  parseTxId,
  PARTICIPANT_NAME,
  txIdOf,
  txOfBranch,
} from "./names.ts";
export { PARTICIPANT_TYPES, type ParticipantType, type Registration } from "./records.ts";
export { RECOVERY_DEFAULTS, type RecoveryEvent } from "./recovery/options.ts";
export { Recovery } from "./recovery/recovery.ts";
export {
  ANSWER_MS,
  type KeyPrepared,
  type KeyResource,
  type Marker,
  noAnswerWithin,
  type Resource,
  type ResourceBranch,
} from "./resource.ts";
export { STEP_MS } from "./retained-keys.ts";
export { Future, messageOf, type Reply, start, type Task } from "./task.ts";
export { Timeout, type Timers } from "./timers.ts";
