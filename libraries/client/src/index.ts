export {
  type CallOptions,
  type CallOutcome,
  type CloseOptions,
  QuorateError,
  type QuorateErrorCode,
} from "@quorate/calls";
export type { Log as Logger } from "@quorate/net/log";
export type { PostgresPool } from "@quorate/postgres";

export { type Addresses, readAddresses } from "./addresses.ts";
export { type ConnectionState } from "./connection-state.ts";
export { connect, type ConnectOptions, connectOver } from "./connect.ts";
export { type EndedRun, type StartedRun } from "./jobs/record.ts";
export { type CronSchedule, loadCron } from "./jobs/schedule.ts";
export { type EveryOptions, type Run } from "./jobs/scheduler.ts";
export { type RunSchedulesOptions, type ScheduleRun, type Schedules, type ScheduleStatus } from "./jobs/schedules.ts";
export { type JobStatus } from "./jobs/status.ts";
export { type Entry, type Keys } from "./keys.ts";
export { type Lease, type LeaseOptions } from "./lease.ts";
export { type LiveMap, type OnChange } from "./live-map.ts";
export { type ExclusiveOptions, type Lock, type LockOptions, type Locks, processName, type Tried } from "./lock.ts";
export { Quorate } from "./quorate.ts";
export { type Discovery, type RegisterOptions, type Registration } from "./registry.ts";
export { type ShareOptions } from "./shares/share.ts";
export { type LockHandle } from "./lock-handle.ts";
export { type Backend, type Change, type ClusterMember, type KeyChange } from "./backend.ts";
export { backendAt } from "./backends.ts";
export { type LockStatus } from "./queue.ts";
export { type Watch, type WatchOptions } from "./watch.ts";
export { type Transaction } from "./writes.ts";
