/**
 * What recovery concludes about branches that a participant no longer lists as prepared. The marker row of such a branch
 * shows its outcome, which is compared with the decision of the ledger.
 */

import type { TxId } from "../../outcome.ts";
import type { BranchReport, TxState } from "../commands.ts";
import type { Ledger } from "../ledger.ts";
import { mayBeForgotten, parseTxId } from "../names.ts";

/**
 * Transactions that were committed before `beforeMs`, without a confirmed commit at the participant. MariaDB may omit a
 * prepared branch from its list until the server restarts.
 */
export function pendingAt(ledger: Ledger, name: string, beforeMs: number): readonly TxId[] {
  const pending: TxId[] = [];
  for (const { tx, outcome, timeMs, branches } of ledger.unfinished.values()) {
    const state = branches.find(({ participant }) => participant === name)?.state;
    const isOpen = state === "pending" || state === "contrary";
    if (isOpen && outcome === "committed" && timeMs < beforeMs) pending.push(tx);
  }
  return pending;
}

/**
 * Whether a marker row of the transaction may show a commit against an abort of the ledger. Rows of old transactions are
 * checked at their removal instead, so that failing polls do not collect transactions without a bound.
 */
export function mayBeContrary(ledger: Ledger, tx: TxId, nowMs: number): boolean {
  if (parseTxId(tx)!.decider !== undefined || mayBeForgotten(tx, nowMs)) return false;
  const state = ledger.state(tx);
  return state === "undecided" || state === "aborted";
}

/**
 * Reports of the `ended` branches at a participant, where their state is certain and differs from that in the ledger.
 *
 * @param committed - Those with a marker row.
 * @param wasMissing - Those for which the previous poll found no marker row.
 */
export function endedReports(
  ledger: Ledger,
  name: string,
  ended: readonly TxId[],
  committed: ReadonlySet<TxId>,
  wasMissing: ReadonlySet<TxId>,
): readonly BranchReport[] {
  return ended.flatMap((tx) => {
    const state = endedState(ledger.state(tx), committed.has(tx), wasMissing.has(tx));
    const known = ledger.decision(tx)?.branches.find(({ participant }) => participant === name);
    // An administrator has acknowledged it during this poll.
    if (known === undefined && ledger.state(tx) === "committed") return [];
    const isNews = state !== undefined && state !== known?.state;
    return isNews ? [{ tx, participant: name, state }] : [];
  });
}

/** The state of a branch that is no longer prepared; undefined if it is not certain yet. */
function endedState(
  state: TxState,
  isCommitted: boolean,
  wasMissing: boolean,
): BranchReport["state"] | undefined {
  if (state === "committed" && isCommitted) return "done";
  // A branch may commit between the two queries of a poll, so a second poll has to confirm it.
  if (state === "committed") return wasMissing ? "contrary" : undefined;
  return state === "aborted" && isCommitted ? "contrary" : undefined;
}
