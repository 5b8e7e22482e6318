/** Keys, locks, leaders and live maps. */

export {
  type CallOutcome,
  type Change,
  type ClusterMember,
  connect,
  type ConnectOptions,
  type Entry,
  type Keys,
  type Lease,
  type LiveMap,
  type Lock,
  type LockOptions,
  type LockStatus,
  type OnChange,
  type Quorate,
  QuorateError,
  type QuorateErrorCode,
  type Transaction,
  type WatchOptions,
} from "@quorate/client";
