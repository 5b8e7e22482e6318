/** Atomic transactions across databases and keys: the client of the service `transactions`. */

export {
  type ClientTls,
  type HttpWork,
  type KeyspaceWork,
  type MariaDbWork,
  type ParticipantAddress,
  type PostgresWork,
  type PutOptions,
  type RunOptions,
  type RunResult,
  type Transaction,
  TransactionAborted,
  Transactions,
  type TransactionsOptions,
} from "@quorate/transactions/client";
