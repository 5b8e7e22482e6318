/**
 * Finds out whether a majority of the voters would be ready to serve clients after a change of members (replica-S33).
 *
 * Heartbeats cannot tell: they still count a member that has died a moment ago, and they say nothing about its state.
 * So the replica asks each of them, and counts only the answers to this question.
 */

import type { Context, NodeId, RequestId, VocabularyOf } from "@quorate/kernel";

import type { Readiness, ReadinessReply, ReadinessCheck } from "./messages.ts";

type Ctx = Pick<
  Context<VocabularyOf<{ Message: ReadinessCheck; Response: Readiness }>>,
  "self" | "sendEagerly" | "replyEagerly"
>;

interface Check {
  readonly members: readonly NodeId[];
  /** How many of them have to be ready. */
  readonly needed: number;
}

interface Pending extends Check {
  /** For each member that has answered, whether it can serve clients. */
  readonly answers: Map<NodeId, boolean>;
  /**
   * The check ends after this many more ticks of the retry timer. Each earlier tick repeats the question, which may
   * have been lost.
   */
  ticks: number;
}

export class ReadinessChecks {
  private readonly pending: Map<RequestId, Pending> = new Map();

  /** Asks the members whether they are ready. The request `id` is answered as soon as enough of them are. */
  begin(
    ctx: Ctx,
    incarnation: number,
    id: RequestId,
    { members, needed }: Check,
    isReady: boolean,
    ticks: number,
  ): void {
    const check = { members, needed, answers: new Map([[ctx.self, isReady]]), ticks };
    this.pending.set(id, check);
    if (!this.conclude(ctx, id, check)) ask(ctx, incarnation, id, check);
  }

  onReply(ctx: Ctx, from: NodeId, { round, isReady }: ReadinessReply): void {
    const check = this.pending.get(round);
    if (check === undefined) return;
    check.answers.set(from, isReady);
    this.conclude(ctx, round, check);
  }

  /** Called on each tick of the retry timer. */
  repeat(ctx: Ctx, incarnation: number): void {
    for (const [id, check] of this.pending) {
      check.ticks--;
      if (!this.conclude(ctx, id, check)) ask(ctx, incarnation, id, check);
    }
  }

  /** Answers the request if its result is known. Returns whether it was. */
  private conclude(ctx: Ctx, id: RequestId, { members, needed, answers, ticks }: Pending): boolean {
    const hasMajority = members.filter((member) => answers.get(member) === true).length >= needed;
    const absent = members.filter((member) => !answers.has(member));
    if (!hasMajority && absent.length > 0 && ticks > 0) return false;
    this.pending.delete(id);
    const unready = members.filter((member) => answers.get(member) === false);
    ctx.replyEagerly(id, { type: "readiness", hasMajority, absent, unready });
    return true;
  }
}

function ask(ctx: Ctx, incarnation: number, round: RequestId, { members, answers }: Pending): void {
  // Send without waiting for the disk, because this only asks a question.
  for (const member of members)
    if (!answers.has(member)) ctx.sendEagerly(member, { type: "readinessCheck", incarnation, round });
}
