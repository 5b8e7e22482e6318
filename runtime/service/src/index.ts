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
export { Quota } from "./quota.ts";
export { done, type Operation, operation, type OperationOutcome, type Refused, refused } from "./operation.ts";
export type {
  Member,
  OwnBackup,
  PreparedService,
  ServiceHost,
  StateSize,
  ThreadHost,
  ThreadService,
} from "./service-host.ts";
export type { ImportedSnapshot, NamedPort, Service, ServiceModule } from "./service.ts";
export { LISTED_PARTICIPANTS, lockPage, type LockQuery, NAME_LENGTH, PAGE, withAncestors } from "./views/lock-page.ts";
export { LockQueues } from "./views/lock-queues.ts";
export { previewOf } from "./views/preview.ts";
export {
  isRefused,
  type LockSource,
  lockView,
  notServing,
  type StoreSource,
  storeViews,
  type View,
  view,
  type ViewClient,
  type Watch,
} from "./views/views.ts";
