/**
 * Keepalive in both directions: limits how often a client may send PINGs (gRPC proposal A8), and detects clients that
 * no longer respond (A9).
 */

import type { Http2Limits } from "./limits.ts";

const strikesAllowed = 2;
const idlePingMs = 7_200_000;

/**
 * Counts the PINGs that a client sends too soon after its previous one. A PING does not count if the server has sent
 * headers or data in between.
 */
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
  /** When the server sent the PING that is still unanswered, or 0 if there is none. */
  private pingedAt = 0;

  constructor(limits: Http2Limits) {
    this.limits = limits;
  }

  /** Records that input from the client has arrived, which shows that it is alive. */
  onInput(): void {
    this.lastInputAt = performance.now();
    this.pingedAt = 0;
  }

  /** Decides whether to wait, to ping the client, or to give up on the connection at the time `now`. */
  verdict(now: number): "wait" | "ping" | "give up" {
    const { keepaliveMs, keepaliveTimeoutMs } = this.limits;
    if (this.pingedAt > 0) return now - this.pingedAt < keepaliveTimeoutMs ? "wait" : "give up";
    if (keepaliveMs === 0 || now - this.lastInputAt < keepaliveMs) return "wait";
    this.pingedAt = now;
    return "ping";
  }
}
