/**
 * The time for which a session is certainly valid. It ends at the client before the servers expire the session, so that
 * the holder of a lock stops before its keys are deleted.
 */

import { type CallOutcome, QuorateError } from "@quorate/calls";

/** The default time of locks and registrations. */
export const TTL_SECONDS = 10;
/** Part of the session's time after which it counts as lost without a renewal. */
const CERTAIN = 0.9;

export class Validity {
  private readonly controller = new AbortController();
  /** By `performance.now`. */
  private until = 0;
  private timer: NodeJS.Timeout | undefined;

  /** Aborts when the session ends, or is no longer certain. */
  get signal(): AbortSignal {
    return this.controller.signal;
  }

  /** Asks the clock, since the process may have been paused. */
  get isCertain(): boolean {
    if (this.leftMs <= 0) this.end();
    return !this.signal.aborted;
  }

  get leftMs(): number {
    return this.until - performance.now();
  }

  /** A server has renewed the session for `ttlMs` after `askedAt`. */
  renew(askedAt: number, ttlMs: number): void {
    if (this.signal.aborted) return;
    this.until = askedAt + ttlMs * CERTAIN;
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.end(), this.leftMs).unref();
  }

  end(): void {
    clearTimeout(this.timer);
    this.controller.abort(lostLease());
  }
}

/** @param outcome - Of the write during which the lease has ended. */
export function lostLease(outcome: CallOutcome = "never"): QuorateError {
  const reason = outcome === "never" ? ": nothing was written" : " during a write";
  return new QuorateError("lost", `the lease has ended${reason}`, outcome);
}

export function lostLock(name: string): QuorateError {
  return new QuorateError("lost", `the lock ${name} is lost: nothing was written`);
}

/** @throws RangeError */
export function checkTtl(seconds: number): void {
  if (Number.isInteger(seconds) && seconds >= 2) return;
  throw new RangeError("the ttl of a lease must be a whole number of seconds, at least 2");
}
