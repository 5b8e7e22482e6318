/** When a database may remove the marker rows that are its decisions. */

import type { TxId } from "../../outcome.ts";
import { mayBeForgotten, parseTxId } from "../names.ts";

/** Marker rows are kept for a day. */
export const MARKER_MS = 86_400_000;
/** A list of prepared branches counts as current for this time. */
const CURRENT_MS = 600_000;

/** The prepared branches of a participant. */
export interface PreparedList {
  readonly txs: ReadonlySet<TxId>;
  /** The time of its request. */
  readonly atMs: number;
}

/** Whether a branch may need a decision of the database `decider` that is old enough for removal. */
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
