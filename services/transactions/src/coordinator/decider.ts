/** Transactions that a database decides instead of the ledger: the marker row of its branch is the decision. */

import type { Outcome, TxId } from "@quorate/commit";

import type { Participant } from "../participants/participant.ts";
import { mayBeForgotten, parseBranchId, parseTxId } from "../tx-id.ts";

/**
 * The outcome of such a transaction. Undefined while its client may still commit it, and if its database is not
 * registered. After a day the row may have been removed, so a missing row no longer proves an abort, and the outcome
 * may stay undefined.
 *
 * @param clock - The clock of the ledger.
 * @param isOver - Aborts the transaction if it has not committed yet.
 * @throws ParticipantError if the database does not answer
 */
export async function outcomeAt(
  participants: { get(name: string): Promise<Participant | undefined> },
  tx: TxId,
  clock: { readonly nowMs: number },
  isOver: boolean = parseTxId(tx)!.deadlineMs < clock.nowMs,
): Promise<Outcome | undefined> {
  const branch = parseBranchId(tx)!;
  const decider = await participants.get(branch.participant);
  if (isOver && !mayBeForgotten(tx, clock.nowMs)) return decider?.decide?.(branch.tx);
  const committed = await decider?.committed([branch.tx]);
  if (committed?.has(branch.tx) !== true) return undefined;
  // After a restart a database shows commits that its synchronous replica lacks. `decide` waits for the replica.
  return mayBeForgotten(tx, clock.nowMs) ? "committed" : decider?.decide?.(branch.tx);
}
