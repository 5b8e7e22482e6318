/**
 * Atomic transactions across databases, with or without the `transactions` service.
 * @module quorate/transactions
 */

export { type CallOptions, type ClientTls, type CloseOptions, QuorateError } from "@quorate/calls";
export type { Log as Logger } from "@quorate/net/log";
export {
  deferCommitHooks,
  type HttpWork,
  type KeyspaceWork,
  type MariaDbWork,
  OutcomeUnknown,
  type ParticipantAddress,
  type ParticipantHealth,
  type PasswordFunction,
  type PostgresWork,
  type KeyspacePutOptions,
  type TransactionRunOptions,
  type DistributedTransaction,
  TransactionAborted,
  Transactions,
  type TransactionsOptions,
  type TransactionStats,
} from "@quorate/transactions/client";
