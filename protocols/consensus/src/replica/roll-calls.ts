/**
 * Finds out whether the other voters could go on without one of them, before that one is removed (replica-S33).
 *
 * Heartbeats cannot tell: they still count a member that has died a moment ago, and they say nothing about its state.
 * So the replica asks each voter, and counts only the answers to this question.
 */

import type { Context, NodeId, RequestId, VocabularyOf } from "@quorate/kernel";

import { isQuorum } from "../membership/quorum.ts";
import type { Attendance, Present, RollCall } from "./messages.ts";

type Ctx = Pick<
  Context<VocabularyOf<{ Message: RollCall; Response: Attendance }>>,
  "self" | "sendEagerly" | "replyEagerly"
>;

/** A roll call ends at this tick of the retry timer. The earlier ticks repeat the question, which may have been lost. */
const LAST_TICK = 3;

interface Pending {
  readonly voters: readonly NodeId[];
  /** For each voter that has answered, whether it can serve clients. */
  readonly answers: Map<NodeId, boolean>;
  ticks: number;
}

export class RollCalls {
  private readonly pending: Map<RequestId, Pending> = new Map();

  /** Asks `voters` whether they work. The request `id` is answered as soon as a majority of them does. */
  begin(ctx: Ctx, epoch: number, id: RequestId, voters: readonly NodeId[], isWorking: boolean): void {
    const call = { voters, answers: new Map([[ctx.self, isWorking]]), ticks: 0 };
    this.pending.set(id, call);
    if (!this.conclude(ctx, id, call)) ask(ctx, epoch, id, call);
  }

  onPresent(ctx: Ctx, from: NodeId, { round, isWorking }: Present): void {
    const call = this.pending.get(round);
    if (call === undefined) return;
    call.answers.set(from, isWorking);
    this.conclude(ctx, round, call);
  }

  /** Called on each tick of the retry timer. */
  repeat(ctx: Ctx, epoch: number): void {
    for (const [id, call] of this.pending) {
      call.ticks++;
      if (!this.conclude(ctx, id, call)) ask(ctx, epoch, id, call);
    }
  }

  /** Answers the request if its result is known. Returns whether it was. */
  private conclude(ctx: Ctx, id: RequestId, { voters, answers, ticks }: Pending): boolean {
    const hasMajority = isQuorum({ voters, outgoing: [] }, (voter) => answers.get(voter) === true);
    const absent = voters.filter((voter) => !answers.has(voter));
    if (!hasMajority && absent.length > 0 && ticks < LAST_TICK) return false;
    this.pending.delete(id);
    const unable = voters.filter((voter) => answers.get(voter) === false);
    ctx.replyEagerly(id, { type: "attendance", hasMajority, absent, unable });
    return true;
  }
}

function ask(ctx: Ctx, epoch: number, round: RequestId, { voters, answers }: Pending): void {
  // Send without waiting for the disk, because this only asks a question.
  for (const voter of voters) if (!answers.has(voter)) ctx.sendEagerly(voter, { type: "rollCall", epoch, round });
}
