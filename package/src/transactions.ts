/**
 * Atomic transactions across databases.
 * @module quorate/transactions
 */

export { type CallOptions, type CloseOptions, QuorateError } from "@quorate/calls";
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
  type Orm,
  OutcomeUnknown,
  type ParticipantAddress,
  type ParticipantHealth,
  type ParticipantRisk,
  type PasswordFunction,
  type TransactionRunOptions,
  type DistributedTransaction,
  Transactions,
  type TransactionsOptions,
  type TransactionStats,
} from "@quorate/transactions/client";
