/** Removes batches from this node's outbox when their outcomes are known. */

import type { Context } from "@quorate/kernel";

import type { LogVocabulary } from "../log/ordered-log.ts";
import type { Executed, Execution } from "./execution.ts";
import type { Outcome, ReplicaVocabulary } from "./messages.ts";
import type { Outbox } from "./outbox.ts";

type Ctx<R> = Pick<Context<ReplicaVocabulary<LogVocabulary, R>>, "self" | "replyEagerly">;

/** The batch of a committed entry, of any node, was executed or skipped. */
export function settleExecuted<R>(ctx: Ctx<R>, outbox: Outbox, executed: Executed<R>): void {
  const { batch, admission } = executed;
  if (batch.client !== ctx.self || batch.epoch !== outbox.epoch) return;
  if (admission === "next") outbox.settle(batch.sequence);
  else if (admission === "outlived") answer(ctx, outbox, batch.sequence, []);
  // An earlier batch was lost: all are sent again from there, in order (replica-S3).
  else if (admission === "early") outbox.reportGap();
}

/** A snapshot was installed. If it covers entries with batches of this node, it contains their outcomes. */
export function settleRestored<R>(ctx: Ctx<R>, outbox: Outbox, execution: Execution<R>): void {
  for (const { sequence } of outbox.unsettled()) {
    const outcomes = execution.outcomesOf(ctx.self, outbox.epoch, sequence);
    if (outcomes !== undefined) answer(ctx, outbox, sequence, outcomes);
  }
}

/** Answers the requests behind a batch that this node has not applied itself. */
function answer<R>(
  ctx: Ctx<R>,
  outbox: Outbox,
  sequence: number,
  outcomes: readonly Outcome<R>[],
): void {
  const ids = outbox.settle(sequence)?.ids ?? [];
  // Eagerly, because the entry is durable on a quorum.
  ids.forEach((id, i) => ctx.replyEagerly(id, outcomes[i] ?? { type: "sessionLost" }));
}
