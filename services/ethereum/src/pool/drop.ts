/** The reasons why a transaction can leave the pool without being included in a block. */

import type { Hex } from "../execution/transactions.ts";

export interface Drop {
  readonly reason: "replaced" | "unpayable" | "evicted" | "invalid" | "slow" | "removed";
  /** A human-readable explanation. */
  readonly message: string;
  /** If the reason is `replaced`, the hash of the transaction that took this one's nonce. */
  readonly replacedBy?: Hex;
}

export const UNPAYABLE: Drop = { reason: "unpayable", message: "insufficient funds for gas * price + value" };
export const EVICTED: Drop = { reason: "evicted", message: "txpool is full, and other transactions have priority" };
export const REMOVED: Drop = { reason: "removed", message: "a test method has removed it" };

export function replaced(replacedBy: Hex): Drop {
  return { reason: "replaced", message: `transaction ${replacedBy} uses its nonce`, replacedBy };
}
