/** Transactions, votes and outcomes in all protocols of this package. */

/** Unique, and contains the name of the coordinator: see {@link ./tx-id.ts}. */
export type TxId = string;

export type Outcome = "committed" | "aborted";

/** `readOnly`: the yes of a resource without changes, which may not receive the outcome. */
export type Vote = "yes" | "no" | "readOnly";
