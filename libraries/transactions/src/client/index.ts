export { OutcomeUnknown } from "./aborted.ts";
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
} from "../enlist/adapters.ts";
export type { Orm } from "../enlist/orm.ts";
export type { ParticipantAddress } from "../participants/directory.ts";
export type { ParticipantHealth } from "@quorate/commit/ledger";
export type { TransactionRunOptions } from "./run.ts";
export type { PasswordFunction } from "../participants/passwords.ts";
export type { ParticipantRisk } from "../participants/risks.ts";
export type { TransactionStats } from "./stats.ts";
export type { HttpWork, DistributedTransaction } from "./transaction.ts";
export { Transactions, type TransactionsOptions } from "./transactions.ts";
