export { type CallOutcome, QuorateError, type QuorateErrorCode } from "@quorate/calls";

export { type Entry, type Keys } from "./keys.ts";
export { type LiveMap, type OnChange } from "./live-map.ts";
export { type Lock, type LockOptions } from "./lock.ts";
export { connect, type ConnectOptions, type Quorate, type WatchOptions } from "./quorate.ts";
export { type Change, type ClusterMember, type Lease } from "./service.ts";
export { type Transaction } from "./writes.ts";
