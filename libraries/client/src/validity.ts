/**
 * Tracks how long a session is certainly valid. The client gives the session up before the servers expire it, so that a
 * lock's holder stops before its keys are deleted.
 */

import { type CallOutcome, QuorateError } from "@quorate/calls";
import { checkWholeNumber } from "@quorate/kernel";

import { LazyAbort } from "./signals.ts";

/** The default TTL of locks and registrations. */
const TTL_MS = 10_000;
/** etcd grants no shorter lease than this. */
const MIN_TTL_MS = 2000;
/** About 23 days, which a timer can still measure. */
const MAX_TTL_MS = 2_000_000_000;
/** Without a renewal, the client treats the session as lost after this fraction of its TTL. */
const VALID_SHARE = 0.9;

export class Validity {
  private readonly ending = new LazyAbort();
  private readonly onEnd: (() => void) | undefined;
  private hasEnded = false;
  /** When the validity ends, on the clock of `performance.now`. */
  private until = 0;
  private timer: NodeJS.Timeout | undefined;

  /** @param onEnd - Called when {@link signal} would abort. It is much cheaper than a listener on that. */
  constructor(onEnd?: () => void) {
    this.onEnd = onEnd;
  }

  /** Aborts when the session ends, or when it may have expired. */
  get signal(): AbortSignal {
    return this.ending.signal;
  }

  /**
   * Whether the session is certainly still valid. This checks the clock, because the timer is late if the process was
   * paused.
   */
  get isCertain(): boolean {
    if (this.leftMs <= 0) this.end();
    return !this.hasEnded;
  }

  get leftMs(): number {
    return this.until - performance.now();
  }

  /** Records that a server has renewed the session for `ttlMs`, counted from `askedAt`, when the request was sent. */
  renew(askedAt: number, ttlMs: number): void {
    if (this.hasEnded) return;
    this.until = askedAt + ttlMs * VALID_SHARE;
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.end(), Math.max(0, this.leftMs)).unref();
  }

  end(): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    clearTimeout(this.timer);
    this.ending.abort(lostLease);
    this.onEnd?.();
  }
}

/** @param outcome - The outcome of the write that was in progress when the lease ended. */
export function lostLease(outcome: CallOutcome = "never"): QuorateError {
  const reason = outcome === "never" ? ": nothing was written" : " during a write";
  return new QuorateError("lost", `the lease has ended${reason}`, outcome);
}

export function lostLock(name: string): QuorateError {
  return new QuorateError("lost", `the lock ${name} is lost: nothing was written`);
}

/**
 * Converts a `ttlMs` option to the whole seconds in which servers count, and rounds up.
 * @throws TypeError or RangeError for a wrong value, such as a number of seconds.
 */
export function ttlSecondsOf(ttlMs: number = TTL_MS): number {
  if (typeof ttlMs === "number" && ttlMs < MIN_TTL_MS) {
    throw new RangeError(`ttlMs is ${ttlMs}, but must be at least ${MIN_TTL_MS}, because it counts milliseconds`);
  }
  checkWholeNumber("ttlMs", ttlMs, MIN_TTL_MS, MAX_TTL_MS);
  return Math.ceil(ttlMs / 1000);
}
