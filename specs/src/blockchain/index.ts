export { transactionsOf } from "./execution.ts";
export type { Ledger, LedgerMessage, LedgerRequest } from "./ledger.ts";
export { type Payment, paymentOf } from "./payments.ts";
