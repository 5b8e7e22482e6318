/**
 * Keys, locks, leaders and live maps.
 * @module quorate
 */

export {
  type CallOptions,
  type CallOutcome,
  type Change,
  type CloseOptions,
  type ClusterMember,
  connect,
  type ConnectionState,
  type ConnectOptions,
  type CronSchedule,
  type Discovery,
  type Entry,
  type EveryOptions,
  type ExclusiveOptions,
  type Keys,
  type Lease,
  type LeaseOptions,
  type LiveMap,
  type Lock,
  type LockOptions,
  type LockStatus,
  type Logger,
  type OnChange,
  Quorate,
  QuorateError,
  type QuorateErrorCode,
  type RegisterOptions,
  type Registration,
  type Run,
  type Transaction,
  type Tried,
  type Watch,
  type WatchOptions,
} from "@quorate/client";
