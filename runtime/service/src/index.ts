export { type Clock, guardedClock, systemClock } from "./clock.ts";
export { drain } from "./drain.ts";
export { type ExpiringGroup, type ExpiringSet, Expiry } from "./expiry.ts";
export {
  type CallableGroup,
  GroupCalls,
  type GroupCallsOptions,
  type Outcome,
  type Refusal,
  type Reply,
} from "./group-calls.ts";
export { heapBudget } from "./heap-budget.ts";
export { type HeldLock, LISTED_LOCKS, LockQueues } from "./lock-queues.ts";
export { Quota } from "./quota.ts";
export { done, type Operation, operation, type OperationOutcome, refused } from "./operation.ts";
export type {
  Member,
  PreparedService,
  ServiceHost,
  StateSize,
  ThreadHost,
  ThreadService,
} from "./service-host.ts";
export type {
  ImportedSnapshot,
  NamedPort,
  Service,
  ServiceMachine,
  ServiceModule,
} from "./service.ts";
