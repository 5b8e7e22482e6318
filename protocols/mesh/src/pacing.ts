/**
 * Decides when the broadcast may send, so that a busy member sends many changes in one packet (mesh-R12).
 *
 * Most of a change's processor time goes into waking the process, TLS and system calls, which cost the same for one
 * change as for a hundred. So this is a token bucket for _rounds_, in each of which the member sends all that is
 * waiting. Occasional writes and short bursts leave at once, and only sustained traffic is held back.
 */

import type { Ctx } from "./vocabulary.ts";

/** The number of rounds per interval under sustained load. With the default interval, that is one every 50 ms. */
const ROUNDS_PER_INTERVAL = 20;
/** The number of rounds that a member which has been quiet may send without waiting. */
const BURST = 20;

export class Pacing {
  /** Whether a round is waiting for the `pace` timer. */
  isHolding = false;
  private readonly gapMs: number;
  /** The time at which the token bucket will be full again. Each round postpones it by `gapMs`. */
  private fullAt = -Infinity;

  constructor(intervalMs: number) {
    this.gapMs = intervalMs / ROUNDS_PER_INTERVAL;
  }

  /** Returns whether a round may be sent now. If not, it sets the `pace` timer for the time at which one may. */
  admit(ctx: Ctx): boolean {
    if (this.isHolding) return false;
    const waitMs = Math.floor(this.fullAt - BURST * this.gapMs - ctx.now);
    this.isHolding = waitMs > 0;
    if (this.isHolding) ctx.setTimer("pace", waitMs);
    else this.fullAt = Math.max(this.fullAt, ctx.now) + this.gapMs;
    return !this.isHolding;
  }

  onTimer(): void {
    this.isHolding = false;
  }
}
