/**
 * Keepalive in both directions: limits how often a client may send PINGs (gRPC proposal A8), and detects clients that
 * no longer respond (A9).
 */

import type { Http2Limits } from "./limits.ts";

const strikesAllowed = 2;
const idlePingMs = 7_200_000;

/** Counts a client's pings that arrive too soon, unless the server has sent something in between. */
export class PingPolicy {
  private readonly limits: Http2Limits;
  private strikes = 0;
  private last = Number.NEGATIVE_INFINITY;

  constructor(limits: Http2Limits) {
    this.limits = limits;
  }

  /**
   * Counts a PING, and returns false if the client has sent too many. `answering` says whether the server has sent
   * HEADERS or DATA since the previous PING.
   */
  allows(hasCalls: boolean, answering: boolean): boolean {
    const now = performance.now();
    const sooner = now - this.last;
    this.last = now;
    if (answering) {
      this.strikes = 0;
      return true;
    }
    const interval = hasCalls || this.limits.pingWithoutCalls ? this.limits.minPingMs : idlePingMs;
    if (sooner < interval) this.strikes++;
    return this.strikes <= strikesAllowed;
  }
}

/** Detects clients that do not respond. */
export class IdlePolicy {
  private readonly limits: Http2Limits;
  private lastInputAt: number = performance.now();
  /** When the unanswered PING was sent, or 0. */
  private pingedAt = 0;

  constructor(limits: Http2Limits) {
    this.limits = limits;
  }

  /** Records that input from the client has arrived, which shows that it is alive. */
  onInput(): void {
    this.lastInputAt = performance.now();
    this.pingedAt = 0;
  }

  /** The action to take at the time `now`. */
  verdict(now: number): "wait" | "ping" | "give up" {
    const { keepaliveMs, keepaliveTimeoutMs } = this.limits;
    if (this.pingedAt > 0) return now - this.pingedAt < keepaliveTimeoutMs ? "wait" : "give up";
    if (keepaliveMs === 0 || now - this.lastInputAt < keepaliveMs) return "wait";
    this.pingedAt = now;
    return "ping";
  }
}
