export { TransactionAborted } from "./aborted.ts";
export type { KeyspaceWork, PutOptions } from "./keyspace-work.ts";
export type { ClientTls } from "@quorate/calls";
export type { HttpWork, MariaDbWork, PostgresWork, Transaction } from "./transaction.ts";
export {
  type ParticipantAddress,
  type RunOptions,
  type RunResult,
  Transactions,
  type TransactionsOptions,
} from "./transactions.ts";
