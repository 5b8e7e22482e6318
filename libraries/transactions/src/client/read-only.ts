/**
 * The read-only vote (Mohan, Lindsay and Obermarck, _Transaction management in the R* distributed database management
 * system_, 1986): a branch that has written nothing takes no part in the commit.
 *
 * Such a branch still ends only after the others, for two reasons. Its locks may guard what the others
 * have written. And any notifications that it has queued must be sent only if the transaction commits.
 *
 * A branch that is known to hold such a lock is prepared after all, because a crash would otherwise free that lock
 * while the decision is still under way.
 */

import type { Outcome } from "@quorate/commit";
import { Future, type Reply } from "@quorate/commit/ledger";

import { isDatabaseBranch } from "../participants/database-branch.ts";
import type { Branch } from "../participants/participant.ts";
import { within } from "../time.ts";

/** Time allowed for ending a read-only branch. After that, its connection is closed. */
const END_MS = 5000;

/**
 * Asks the databases for their votes, and removes from `branches` those that the commit does not need.
 *
 * @param decider - The database that stores the decision if any participant has written.
 * @param removed - Receives the removed branches, for {@link endReadOnly}.
 * @param hasFailed - Whether the attempt has failed meanwhile. Its rollback then ends all branches.
 * @returns The remaining branches, as replies that have already arrived.
 * @throws the error of a branch
 */
export async function removeReadOnly(
  branches: Map<string, Promise<Branch>>,
  decider: string | undefined,
  removed: Branch[],
  hasFailed: () => boolean,
): Promise<ReadonlyMap<string, Reply<Branch>>> {
  const all = [];
  for (const [name, begun] of branches) all.push({ name, branch: await begun });
  const asked = all.map(({ branch }) => (isDatabaseBranch(branch) ? branch.vote() : "written"));
  const answers = asked.every((vote) => typeof vote === "string")
    ? asked
    : await Promise.all(asked.map(async (vote) => vote));
  const remaining = new Map<string, Reply<Branch>>();
  if (hasFailed()) return remaining;
  const votes = all.map(({ name, branch }, index) => ({ name, branch, vote: answers[index] }));
  const needsDecider = answers.includes("written");
  let replaced: Branch | undefined;
  for (const { name, branch, vote } of votes) {
    const decides = needsDecider && name === decider;
    if (vote === "written" || (needsDecider && vote === "locking") || (decides && vote === "unwritten")) {
      remaining.set(name, Future.of(branch));
      continue;
    }
    branches.delete(name);
    if (decides) replaced = branch;
    removed.push(branch);
  }
  // A `READ ONLY` branch cannot store the commit decision, so the commit will open a second branch in its database.
  if (replaced !== undefined && isDatabaseBranch(replaced)) await replaced.makeRoom?.();
  return remaining;
}

/**
 * Ends read-only branches. It never rejects, because the outcome no longer depends on them.
 * @param deadlineMs - The run's deadline, by `performance.now`.
 */
export function endReadOnly(branches: readonly Branch[], outcome: Outcome, deadlineMs: number): Promise<unknown> {
  const endMs = Math.min(deadlineMs, performance.now()) + END_MS;
  return Promise.all(branches.map((branch) => within(endMs, branch.settle(outcome)).catch(() => branch.abandon())));
}
