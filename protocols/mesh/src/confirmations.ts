/**
 * Implements `replicate` requests, which wait until a number of members have stored this member's changes. It also
 * confirms other members' changes once they are on this member's disk (mesh-R8).
 */

import type { Actor, Dot } from "@quorate/clocks";
import type { NodeId, RequestId } from "@quorate/kernel";

import type { Membership } from "./membership.ts";
import type { CausalReplica } from "./causal-replica.ts";
import type { Ctx } from "./vocabulary.ts";

/** How long to wait for confirmations before asking further members. */
const RETRY_MS = 200;

interface Wait {
  readonly id: RequestId;
  readonly counter: number;
  readonly replicas: number;
  readonly deadline: number;
}

export class Confirmations {
  private waits: Wait[] = [];
  /**
   * Set if other members must be asked for confirmations at the end of this event-loop turn. `wait` means that a new
   * `replicate` request has arrived, and `retry` that the retry timer has fired.
   */
  private due: "wait" | "retry" | undefined = undefined;
  private isArmed = false;
  /** For each other member, the counter of our last change that it has confirmed. */
  private readonly confirmed: Map<NodeId, number> = new Map();
  /**
   * The members that are waiting for this member to store their changes. For each, `dot` is the last change that it
   * needs, and `answered` is the highest counter confirmed to it so far.
   */
  private readonly asked: Map<NodeId, { readonly dot: Dot; readonly answered: number }> = new Map();

  wait(wait: Wait): void {
    this.waits.push(wait);
    this.due ??= "wait";
  }

  abandon(request: RequestId): void {
    this.waits = this.waits.filter(({ id }) => id !== request);
  }

  onConfirm(from: NodeId, dot: Dot): void {
    this.asked.set(from, { dot, answered: 0 });
  }

  onConfirmed(from: NodeId, counter: number): void {
    this.confirmed.set(from, Math.max(counter, this.confirmed.get(from) ?? 0));
  }

  onTimer(): void {
    this.isArmed = false;
    this.due = "retry";
  }

  onLeave(address: NodeId): void {
    this.asked.delete(address);
  }

  /**
   * Fails all pending `replicate` requests. The other members have pruned this one as absent, so its latest changes may
   * be lost.
   */
  abort(ctx: Ctx): void {
    for (const { id } of this.waits.splice(0)) ctx.replyEagerly(id, { type: "pruned" });
    this.confirmed.clear();
  }

  /**
   * Sends the confirmations and answers that are due. Call it after all changes have been passed to `persist`, so that
   * the write-ahead rule (K4) holds these messages back until the changes are durable.
   */
  settle(ctx: Ctx, actor: Actor, replica: CausalReplica, membership: Membership): void {
    for (const [from, { dot, answered }] of this.asked) {
      const counter = this.storedOf(replica, dot);
      if (counter <= answered) continue;
      ctx.send(from, { type: "confirmed", dot: { actor: dot.actor, counter } });
      if (counter >= dot.counter) this.asked.delete(from);
      else this.asked.set(from, { dot, answered: counter });
    }
    if (this.waits.length > 0) this.waits = this.waits.filter((wait) => !this.answer(ctx, wait));
    if (this.waits.length > 0) this.ask(ctx, actor, membership);
    else if (this.confirmed.size > 0) this.confirmed.clear();
    this.due = undefined;
  }

  protected storedOf(replica: CausalReplica, dot: Dot): number {
    return replica.counterOf(dot.actor);
  }

  /**
   * Answers a `replicate` request if enough members have confirmed or its deadline has passed. Returns whether it did.
   */
  private answer(ctx: Ctx, { id, counter, replicas, deadline }: Wait): boolean {
    const reached = 1 + [...this.confirmed.values()].filter((each) => each >= counter).length;
    if (reached >= replicas || counter === 0) ctx.reply(id, { type: "done" });
    else if (ctx.now >= deadline) ctx.replyEagerly(id, { type: "timeout", replicas: reached });
    else return false;
    return true;
  }

  private ask(ctx: Ctx, actor: Actor, membership: Membership): void {
    if (this.due === undefined) return;
    const mustFetch = this.due === "retry";
    const { counter } = this.waits.at(-1)!;
    const count = this.waits.reduce((most, { replicas }) => Math.max(most, replicas), 0);
    const lacks = (address: NodeId): boolean => (this.confirmed.get(address) ?? 0) < counter;
    // `count` includes this member, so this asks one more member than necessary. A single slow member then causes no
    // delay.
    for (const address of membership.sample(ctx, count, lacks)) {
      ctx.sendEagerly(address, { type: "confirm", dot: { actor, counter }, mustFetch });
    }
    if (!this.isArmed) ctx.setTimer("confirm", RETRY_MS);
    this.isArmed = true;
  }
}
