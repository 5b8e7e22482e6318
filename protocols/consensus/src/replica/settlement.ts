/** Answers requests and removes batches from this node's outbox when their outcomes are known. */

import type { Context } from "@quorate/kernel";

import type { LogVocabulary } from "../log/ordered-log.ts";
import type { Executed, Execution } from "./execution.ts";
import type { OnOutcome } from "./lookahead.ts";
import type { Outcome, ReplicaVocabulary } from "./messages.ts";
import type { Outbox } from "./outbox.ts";

type Ctx<R> = Pick<Context<ReplicaVocabulary<LogVocabulary, R>>, "self" | "replyEagerly">;

/**
 * Returns a callback that answers this node's requests as their commands are executed. The answers do not wait for the
 * disk, because their entries are durable on a quorum.
 */
export function answerer<R>(ctx: Ctx<R>, outbox: Outbox): OnOutcome<R> {
  return (batch, offset, outcome) => {
    const id = outbox.takeRequest(ctx.self, batch, offset);
    if (id !== undefined) ctx.replyEagerly(id, outcome);
  };
}

/** Updates the outbox after a committed batch was executed or skipped. Batches of other nodes are ignored. */
export function settleExecuted<R>(ctx: Ctx<R>, outbox: Outbox, executed: Executed<R>): void {
  const { batch, check } = executed;
  if (batch.client !== ctx.self || batch.incarnation !== outbox.incarnation) return;
  if (check === "next") outbox.settle(batch.sequence);
  else if (check === "expired") answer(ctx, outbox, batch.sequence, []);
  // This batch was committed before its predecessor, so the predecessor was lost. Resend it and all later batches, in
  // order (replica-S3).
  else if (check === "early") outbox.reportGap();
}

/**
 * Called after this node has installed a snapshot. Some of its pending commands may have been executed before that
 * snapshot was taken. The snapshot then contains their outcomes, and this answers their requests.
 */
export function settleRestored<R>(ctx: Ctx<R>, outbox: Outbox, execution: Execution<R>): void {
  for (const { sequence } of outbox.unsettled()) {
    const outcomes = execution.outcomesOf(ctx.self, outbox.incarnation, sequence);
    if (outcomes !== undefined) answer(ctx, outbox, sequence, outcomes);
  }
}

/** Answers the requests of a batch from stored outcomes, for a batch that this node has not executed itself. */
function answer<R>(ctx: Ctx<R>, outbox: Outbox, sequence: number, outcomes: readonly Outcome<R>[]): void {
  for (const [i, id] of outbox.settle(sequence)?.waiting.entries() ?? []) {
    // Answer without waiting for the disk, because the entry is durable on a quorum.
    if (id !== undefined) ctx.replyEagerly(id, outcomes[i] ?? { type: "sessionLost" });
  }
}
