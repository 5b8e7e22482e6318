export { type CallOutcome, QuorateError, type QuorateErrorCode } from "@quorate/calls";

export { type Addresses, readAddresses } from "./addresses.ts";
export { lockPath } from "./chubby/locks.ts";
export { type Entry, type Keys } from "./keys.ts";
export { type LiveMap, type OnChange } from "./live-map.ts";
export { type Lock, type LockOptions } from "./lock.ts";
export { connect, type ConnectOptions, type Quorate, type WatchOptions } from "./quorate.ts";
export { type Change, type ClusterMember, type Lease, type LockStatus } from "./service.ts";
export { type Transaction } from "./writes.ts";
