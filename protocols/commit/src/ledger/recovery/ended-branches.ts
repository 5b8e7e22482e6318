/**
 * What recovery concludes about branches that a participant no longer lists as prepared. The marker row of such a branch
 * shows its outcome, which is compared with the decision of the ledger.
 */

import type { TxId } from "../../outcome.ts";
import type { BranchReport, TxState } from "../commands.ts";
import type { Ledger } from "../ledger.ts";
import { mayBeForgotten, parseTxId } from "../names.ts";

/**
 * Returns the transactions that the ledger committed before `beforeMs`, and whose commit is not yet confirmed at this
 * participant. The participant's own list is not enough, because MariaDB may omit a prepared branch from it until the
 * server restarts.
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
 * Whether recovery should keep checking that this transaction did not commit at a participant although the ledger
 * aborted it. Old transactions are left out, so that the list to check cannot grow without bound while polls fail. They
 * are checked when their marker rows are removed.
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
function endedState(
  state: TxState,
  isCommitted: boolean,
  wasMissing: boolean,
): BranchReport["state"] | undefined {
  if (state === "committed" && isCommitted) return "done";
  // The row that a commit leaves behind (the marker row) is missing. But a branch may commit between a poll's two
  // queries, so it counts as lost only if the previous poll found no row either.
  if (state === "committed") return wasMissing ? "contrary" : undefined;
  return state === "aborted" && isCommitted ? "contrary" : undefined;
}
