/** Determines when a deciding database may remove old marker rows, which are the only record of its decisions. */

import type { TxId } from "../../outcome.ts";
import { mayBeForgotten, parseTxId } from "../names.ts";

/** How long a database keeps the marker row that records a committed branch: one day. */
export const MARKER_MS = 86_400_000;
/** How long recovery trusts a participant's list of prepared branches after requesting it. */
const CURRENT_MS = 600_000;

/** The prepared branches of a participant. */
export interface PreparedList {
  readonly txs: ReadonlySet<TxId>;
  /** When the list was requested. */
  readonly atMs: number;
}

/**
 * The database `decider` wants to delete its old decisions. This returns whether a participant may still need one,
 * because it is still prepared for that transaction. If the participant's list of prepared branches is missing or
 * outdated, the answer is yes.
 */
export function mayNeedOldDecision(listing: PreparedList | undefined, decider: string, nowMs: number): boolean {
  if (listing === undefined || listing.atMs + CURRENT_MS < nowMs) return true;
  return [...listing.txs].some((tx) => parseTxId(tx)!.decider === decider && mayBeForgotten(tx, nowMs));
}
