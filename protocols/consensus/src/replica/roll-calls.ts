/**
 * Finds out whether the voters would have a working majority after a change of members (replica-S33).
 *
 * Heartbeats cannot tell: they still count a member that has died a moment ago, and they say nothing about its state.
 * So the replica asks each of them, and counts only the answers to this question.
 */

import type { Context, NodeId, RequestId, VocabularyOf } from "@quorate/kernel";

import type { Attendance, Present, RollCall } from "./messages.ts";

type Ctx = Pick<
  Context<VocabularyOf<{ Message: RollCall; Response: Attendance }>>,
  "self" | "sendEagerly" | "replyEagerly"
>;

interface Roll {
  readonly members: readonly NodeId[];
  /** How many of them have to work. */
  readonly needed: number;
}

interface Pending extends Roll {
  /** For each member that has answered, whether it can serve clients. */
  readonly answers: Map<NodeId, boolean>;
  /** The call ends after this many more ticks of the retry timer. Each earlier tick repeats the question, which may have been lost. */
  ticks: number;
}

export class RollCalls {
  private readonly pending: Map<RequestId, Pending> = new Map();

  /** Asks the members whether they work. The request `id` is answered as soon as enough of them do. */
  begin(ctx: Ctx, incarnation: number, id: RequestId, { members, needed }: Roll, isWorking: boolean, ticks: number): void {
    const call = { members, needed, answers: new Map([[ctx.self, isWorking]]), ticks };
    this.pending.set(id, call);
    if (!this.conclude(ctx, id, call)) ask(ctx, incarnation, id, call);
  }

  onPresent(ctx: Ctx, from: NodeId, { round, isWorking }: Present): void {
    const call = this.pending.get(round);
    if (call === undefined) return;
    call.answers.set(from, isWorking);
    this.conclude(ctx, round, call);
  }

  /** Called on each tick of the retry timer. */
  repeat(ctx: Ctx, incarnation: number): void {
    for (const [id, call] of this.pending) {
      call.ticks--;
      if (!this.conclude(ctx, id, call)) ask(ctx, incarnation, id, call);
    }
  }

  /** Answers the request if its result is known. Returns whether it was. */
  private conclude(ctx: Ctx, id: RequestId, { members, needed, answers, ticks }: Pending): boolean {
    const hasMajority = members.filter((member) => answers.get(member) === true).length >= needed;
    const absent = members.filter((member) => !answers.has(member));
    if (!hasMajority && absent.length > 0 && ticks > 0) return false;
    this.pending.delete(id);
    const unable = members.filter((member) => answers.get(member) === false);
    ctx.replyEagerly(id, { type: "attendance", hasMajority, absent, unable });
    return true;
  }
}

function ask(ctx: Ctx, incarnation: number, round: RequestId, { members, answers }: Pending): void {
  // Send without waiting for the disk, because this only asks a question.
  for (const member of members) if (!answers.has(member)) ctx.sendEagerly(member, { type: "rollCall", incarnation, round });
}
