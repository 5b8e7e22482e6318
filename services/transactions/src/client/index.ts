export { TransactionAborted } from "./aborted.ts";
export type { KeyspaceWork, PutOptions } from "./keyspace-work.ts";
export type { ParticipantAddress } from "../participants/directory.ts";
export type { RecoveryEvent } from "@quorate/commit/ledger";
export type { RunOptions, RunResult } from "./run.ts";
export type { ClientTls } from "@quorate/calls";
export type { HttpWork, MariaDbWork, PostgresWork, Transaction } from "./transaction.ts";
export { Transactions, type TransactionsOptions } from "./transactions.ts";
