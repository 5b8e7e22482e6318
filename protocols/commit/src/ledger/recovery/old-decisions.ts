/** Determines when a deciding database may remove old marker rows, which are the only record of its decisions. */

import type { TxId } from "../../outcome.ts";
import { mayBeForgotten, parseTxId } from "../names.ts";

/** Marker rows are kept for a day. */
export const MARKER_MS = 86_400_000;
/** A list of prepared branches counts as current for this time. */
const CURRENT_MS = 600_000;

/** The prepared branches of a participant. */
export interface PreparedList {
  readonly txs: ReadonlySet<TxId>;
  /** When the list was requested. */
  readonly atMs: number;
}

/**
 * Whether a participant may have a prepared branch whose decision at `decider` is old enough to be removed. Without a
 * current list of its branches, the answer is yes.
 */
export function mayNeedOldDecision(
  listing: PreparedList | undefined,
  decider: string,
  nowMs: number,
): boolean {
  if (listing === undefined || listing.atMs + CURRENT_MS < nowMs) return true;
  return [...listing.txs].some(
    (tx) => parseTxId(tx)!.decider === decider && mayBeForgotten(tx, nowMs),
  );
}
