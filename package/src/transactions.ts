/**
 * Atomic transactions across databases, with or without the `transactions` service.
 * @module quorate/transactions
 */

export {
  type ClientTls,
  type HttpWork,
  type KeyspaceWork,
  type MariaDbWork,
  type ParticipantAddress,
  type PostgresWork,
  type PutOptions,
  type RecoveryEvent,
  type RunOptions,
  type RunResult,
  type Transaction,
  TransactionAborted,
  Transactions,
  type TransactionsOptions,
} from "@quorate/transactions/client";
