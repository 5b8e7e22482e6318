/** Transactions, votes and outcomes in all protocols of this package. */

/** A transaction's unique name, which includes its coordinator's name. See {@link ./tx-id.ts}. */
export type TxId = string;

export type Outcome = "committed" | "aborted";

/**
 * A participant's vote. `readOnly` is a yes from a resource that changed nothing, and so need not be told the outcome.
 */
export type Vote = "yes" | "no" | "readOnly";
