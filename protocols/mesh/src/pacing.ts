/**
 * Decides when the broadcast may send, so that a busy member sends many changes and messages in one packet (mesh-R12).
 *
 * Most of their processor time goes into waking the process, TLS and system calls, which cost the same for one as for a
 * hundred. So the member sends in _rounds_, each with all that is waiting, and token buckets limit the rounds.
 * Occasional traffic and short bursts leave at once, and only sustained traffic is held back.
 */

import type { Ctx } from "./vocabulary.ts";

/**
 * The number of rounds per interval under sustained load. With the default interval, changes wait for at most 50 ms.
 * Published messages wait for at most 20 ms, because users notice their delay.
 */
const ROUNDS_PER_INTERVAL = { changes: 20, messages: 50 };
/** The number of rounds that a member which has been quiet may send without waiting. */
const BURST = 20;

type Load = keyof typeof ROUNDS_PER_INTERVAL;

export class Pacing {
  /** The time for which the `pace` timer is set, or Infinity if no round is waiting. */
  private dueAt = Infinity;
  private readonly intervalMs: number;
  /**
   * The time at which each token bucket will be full again. Messages have a bucket of their own, so that an occasional
   * message does not wait because of sustained writing.
   */
  private readonly fullAt: Record<Load, number> = { changes: -Infinity, messages: -Infinity };

  constructor(intervalMs: number) {
    this.intervalMs = intervalMs;
  }

  /** Whether a round is waiting for the `pace` timer. */
  get isHolding(): boolean {
    return this.dueAt < Infinity;
  }

  /** Returns whether a round may be sent now. If not, it sets the `pace` timer for the time at which one may. */
  admit(ctx: Ctx, hasMessages: boolean): boolean {
    const load = hasMessages ? "messages" : "changes";
    const gapMs = this.intervalMs / ROUNDS_PER_INTERVAL[load];
    const dueAt = Math.floor(this.fullAt[load] - BURST * gapMs);
    if (dueAt >= ctx.now + 1) {
      if (dueAt < this.dueAt) ctx.setTimer("pace", Math.ceil(dueAt - ctx.now));
      this.dueAt = Math.min(dueAt, this.dueAt);
      return false;
    }
    if (this.isHolding) ctx.cancelTimer("pace");
    this.dueAt = Infinity;
    this.fullAt[load] = Math.max(this.fullAt[load], ctx.now) + gapMs;
    return true;
  }

  onTimer(): void {
    this.dueAt = Infinity;
  }
}
