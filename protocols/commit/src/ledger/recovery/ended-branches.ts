/**
 * Checks how a branch has ended, once its participant no longer lists it as prepared. The branch has committed exactly
 * if its marker row exists. Recovery compares that with the ledger's decision.
 */

import type { TxId } from "../../outcome.ts";
import type { BranchReport, TxState } from "../commands.ts";
import type { Ledger } from "../ledger.ts";
import { mayBeForgotten, parseTxId } from "../names.ts";

/**
 * Returns the transactions that the ledger committed before `beforeMs`, but that recovery has not yet seen committed at
 * this participant. Recovery needs this list besides the participant's own list of prepared branches, because MariaDB
 * may omit a branch from that until it restarts.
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
 * A participant might commit a transaction although the ledger aborts it. This returns whether recovery should keep
 * watching `tx` for that. It stops watching old transactions, so that its list stays bounded while polls fail. Those
 * are checked once more when their marker rows are deleted.
 */
export function mayBeContrary(ledger: Ledger, tx: TxId, nowMs: number): boolean {
  if (parseTxId(tx)!.decider !== undefined || mayBeForgotten(tx, nowMs)) return false;
  const state = ledger.state(tx);
  return state === "undecided" || state === "aborted";
}

/**
 * Builds the ledger reports for a participant's `ended` branches. A branch is reported only if its state is certain and
 * differs from the state in the ledger.
 * @param committed - The ended branches that have a marker row.
 * @param wasMissing - The branches for which the previous poll found no marker row.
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
    // The ledger no longer lists this branch, because an administrator acknowledged the transaction during this poll.
    if (known === undefined && ledger.state(tx) === "committed") return [];
    const isNews = state !== undefined && state !== known?.state;
    return isNews ? [{ tx, participant: name, state }] : [];
  });
}

/** The state of a branch that is no longer prepared; undefined if it is not certain yet. */
function endedState(state: TxState, isCommitted: boolean, wasMissing: boolean): BranchReport["state"] | undefined {
  if (state === "committed" && isCommitted) return "done";
  // The transaction should have committed here, but the row that a commit leaves behind is missing. That can also
  // happen if the branch commits between a poll's two queries. So it counts as lost only if the previous poll found no
  // row either.
  if (state === "committed") return wasMissing ? "contrary" : undefined;
  return state === "aborted" && isCommitted ? "contrary" : undefined;
}
