export { TransactionAborted } from "./aborted.ts";
export type { KeyspaceWork, PutOptions } from "./keyspace-work.ts";
export type { ParticipantAddress } from "../participants/directory.ts";
export type { RecoveryEvent } from "@quorate/commit/ledger";
export type { ClientTls } from "@quorate/calls";
export type { HttpWork, MariaDbWork, PostgresWork, Transaction } from "./transaction.ts";
export {
  type RunOptions,
  type RunResult,
  Transactions,
  type TransactionsOptions,
} from "./transactions.ts";
