/**
 * Atomic transactions across databases, with or without the `transactions` service.
 * @module quorate/transactions
 */

export {
  type ClientTls,
  deferCommitHooks,
  type HttpWork,
  type KeyspaceWork,
  type MariaDbWork,
  type ParticipantAddress,
  type ParticipantHealth,
  type PasswordFunction,
  type PostgresWork,
  type PutOptions,
  type RecoveryEvent,
  type RunCounts,
  type RunOptions,
  type RunResult,
  type SchemaOptions,
  schemaStatements,
  type Transaction,
  TransactionAborted,
  Transactions,
  type TransactionsOptions,
  type TransactionStats,
} from "@quorate/transactions/client";
