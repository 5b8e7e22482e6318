/**
 * Transactions that a database decides: those with a single branch, and others if the application requests it. When all
 * other branches are prepared, the database commits its own in one phase. This is the decision, and the marker row of
 * the branch is its record. If the answer is lost, the row shows the outcome. If there is no row, one that refuses the
 * transaction is inserted under its name, so that it can no longer commit.
 *
 * This is the optimisation of the last agent: see Samaras et al., _Two-phase commit optimizations and tradeoffs in the
 * commercial environment_ (1993).
 */

import type { Outcome } from "@quorate/commit";

import { messageOf, type Participant } from "../participants/participant.ts";
import type { Participants } from "../participants/participants.ts";
import { mayBeForgotten, parseBranchId } from "../tx-id.ts";
import { TransactionAborted } from "./aborted.ts";
import { pause, TimeLimit, within } from "../time.ts";
import { deadlineOf } from "./time-limit.ts";
import type { DecidingBranch } from "./transaction.ts";

const POLL_MS = 100;

/**
 * Resolves to `unknown` if the participant does not answer.
 *
 * @param deadlineMs - The time limit of the transaction, by `performance.now`.
 * @throws if nothing was committed
 */
export async function commitLast(
  { id, branch, markers }: DecidingBranch,
  participants: Participants,
  deadlineMs: number,
): Promise<"committed" | "unknown"> {
  try {
    const outcome = await within(deadlineOf("commit", deadlineMs), branch.commit(markers));
    if (outcome === "committed") return outcome;
  } catch (error) {
    if (!(error instanceof TimeLimit)) throw error;
  }
  branch.abandon();
  const resolved = resolveOutcome(id, participants, Date.now(), deadlineOf("resolve", deadlineMs));
  const outcome = await resolved.catch(() => "unknown" as const);
  if (outcome === "committed") return outcome;
  if (outcome !== "aborted") return "unknown";
  throw new TransactionAborted(id, "lost", parseBranchId(id)!.participant);
}

/**
 * The outcome of a transaction that a database decides, by the name of the branch there.
 *
 * @param nowMs - The time of day, for the age of the transaction.
 * @throws Error if the participant does not answer in time
 */
export async function resolveOutcome(
  branch: string,
  participants: Participants,
  nowMs: number,
  deadlineMs: number,
): Promise<Outcome | "forgotten"> {
  const { tx, participant: name } = parseBranchId(branch)!;
  if (mayBeForgotten(tx, nowMs)) return "forgotten";
  for (;;) {
    try {
      const participant: Participant | undefined = await participants.get(name);
      if (participant?.decide === undefined) throw new Error(`there is no database ${name}`);
      return await within(deadlineMs, participant.decide(tx));
    } catch (error) {
      const reason = `the outcome of ${branch} is not known yet: ${messageOf(error)}`;
      if (performance.now() >= deadlineMs) throw new Error(reason, { cause: error });
      await pause(POLL_MS);
    }
  }
}
