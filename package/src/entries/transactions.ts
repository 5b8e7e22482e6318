/**
 * Atomic transactions across databases, with or without the `transactions` service.
 * @module quorate/transactions
 */

export { type CallOptions, type ClientTls, type CloseOptions, QuorateError } from "@quorate/calls";
export type { Log as Logger } from "@quorate/net/log";
export {
  fromDrizzle,
  fromKnex,
  fromKysely,
  fromMikroOrm,
  fromMysql2,
  fromPg,
  fromPrisma,
  fromSequelize,
  fromTypeOrm,
  type SqlTransactionOptions,
  type HttpWork,
  type KeyspaceWork,
  type Orm,
  OutcomeUnknown,
  type ParticipantAddress,
  type ParticipantHealth,
  type PasswordFunction,
  type KeyspacePutOptions,
  type TransactionRunOptions,
  type DistributedTransaction,
  TransactionAborted,
  Transactions,
  type TransactionsOptions,
  type TransactionStats,
} from "@quorate/transactions/client";
