export { type CallOutcome, QuorateError, type QuorateErrorCode } from "@quorate/calls";

export { type Addresses, readAddresses } from "./addresses.ts";
export { lockPath } from "./chubby/locks.ts";
export { type ConnectionState } from "./connection-state.ts";
export { type EveryOptions, type Run } from "./every.ts";
export { type Entry, type Keys } from "./keys.ts";
export { type LiveMap, type OnChange } from "./live-map.ts";
export { type Lock, type LockOptions, processName, type Tried } from "./lock.ts";
export {
  type CloseOptions,
  connect,
  type ConnectOptions,
  connectThrough,
  Quorate,
  type WatchOptions,
} from "./quorate.ts";
export { type Discovery, type RegisterOptions, type Registration } from "./registry.ts";
export { type SemaphoreOptions } from "./semaphore.ts";
export { type Change, type ClusterMember, type Lease, type LockStatus } from "./service.ts";
export { type Transaction } from "./writes.ts";
