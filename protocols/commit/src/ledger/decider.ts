/**
 * Finds the outcome of a transaction at the database that decides it, the _decider_. The decider's branch inserts a
 * _marker row_, so the transaction has committed exactly if that row has.
 */

import { messageOf } from "@quorate/kernel";
import type { Outcome, TxId } from "../outcome.ts";
import { mayBeForgotten, parseBranchId, parseTxId } from "./names.ts";
import { answerFrom, type Resources } from "./resource.ts";
import { type Task, wait } from "./task.ts";
import { sleep, type Timers, withDeadline } from "./timers.ts";

const RETRY_MS = 100;

/**
 * Asks the database that decides a transaction for its outcome. The result is undefined in three cases:
 *
 * - The client may still commit the transaction.
 * - The database is not among the participants.
 * - No commit is recorded, but the transaction is so old (about a day) that the record may have been deleted.
 * @param isOver - Aborts the transaction if it has not committed yet.
 * @throws if the database does not answer
 */
export function* outcomeAt(
  participants: Pick<Resources, "get">,
  tx: TxId,
  clock: Pick<Timers, "wallMs">,
  isOver: boolean = parseTxId(tx)!.deadlineMs < clock.wallMs(),
): Task<Outcome | undefined> {
  const branch = parseBranchId(tx)!;
  const decider = yield* wait(participants.get(branch.participant, parseTxId(tx)!.ledger));
  if (decider === undefined) return undefined;
  const isDue =
    (isOver && !mayBeForgotten(tx, clock.wallMs())) ||
    (yield* wait(decider.committed([branch.tx]))).has(branch.tx) ||
    // The client or an administrator may have aborted the transaction before its deadline.
    (!mayBeForgotten(tx, clock.wallMs()) && (yield* wait(decider.isRefused?.(branch.tx))) === true);
  // Get the outcome from `decide`, even if a committed row was just seen. After a restart, a database may show rows
  // that its synchronous replica does not have yet, and `decide` waits until it has them.
  const outcome = isDue ? yield* wait(decider.decide?.(branch.tx)) : undefined;
  return outcome === "aborted" && mayBeForgotten(tx, clock.wallMs()) ? undefined : outcome;
}

/**
 * For administrators: aborts a transaction at its deciding database, unless it has committed. Returns the outcome.
 * @throws if the database does not answer, or cannot know the outcome
 */
export function* abortAtDecider(participants: Pick<Resources, "get">, tx: TxId, clock: Timers): Task<Outcome> {
  const { decider = "" } = parseTxId(tx)!;
  const outcome = yield* answerFrom(clock, decider, outcomeAt(participants, tx, clock, true));
  if (outcome !== undefined) return outcome;
  throw new Error(
    mayBeForgotten(tx, clock.wallMs())
      ? `${decider} decided ${tx} more than a day ago, and has forgotten it: commit or roll back the branches by hand`
      : `${decider}, which decides ${tx}, is not among the participants`,
  );
}

/**
 * For clients: aborts a transaction at its deciding database, unless it has committed. Retries until it has the
 * outcome.
 * @throws Error if the database has not answered at `deadlineMs`
 */
export function* resolveOutcome(
  { participants, timers }: { readonly participants: Pick<Resources, "get">; readonly timers: Timers },
  tx: TxId,
  deadlineMs: number,
): Task<Outcome | "forgotten"> {
  const { tx: id, participant: name } = parseBranchId(tx)!;
  if (mayBeForgotten(tx, timers.wallMs())) return "forgotten";
  for (;;) {
    try {
      const decider = yield* wait(participants.get(name, parseTxId(tx)!.ledger));
      if (decider?.decide === undefined) throw new Error(`there is no database ${name}`);
      const outcome = yield* withDeadline(timers, deadlineMs, wait(decider.decide(id)));
      // Check the transaction's age again, because the machine may have been suspended since the first check.
      return outcome === "aborted" && mayBeForgotten(tx, timers.wallMs()) ? "forgotten" : outcome;
    } catch (error) {
      const reason = `the outcome of ${tx} is not known yet: ${messageOf(error)}`;
      if (timers.now() >= deadlineMs) throw new Error(reason, { cause: error });
      yield* sleep(timers, RETRY_MS);
    }
  }
}
