/**
 * A rate limiter (a leaky bucket) for the work that each node can demand, such as the bytes that it is sent. A request
 * of a few bytes can ask for megabytes, so without a limit one node could keep this one busy.
 */

import { BoundedMap, type NodeId } from "@quorate/kernel";

const NODES_MAX = 1_024;
/** The size of a burst: a node that has been idle may demand the work of this many milliseconds at once. */
const BURST_MS = 2_000;

/** The key under which all unknown nodes share one rate limit, because an attacker can make up any number of names. */
export const UNKNOWN_NODES: NodeId = "";

export class RateLimiter {
  private readonly perSecond: number;
  /** For each node, the time at which it may demand more. */
  private readonly usedUntil: BoundedMap<NodeId, number> = new BoundedMap(NODES_MAX);

  constructor(perSecond: number) {
    this.perSecond = perSecond;
  }

  /** Returns how long a node must wait before it may demand more, or 0 if it may do so now. */
  waitMs(now: number, node: NodeId): number {
    return Math.max(0, (this.usedUntil.get(node) ?? now) - now);
  }

  /** Charges a node for work that is done. The amount may exceed what is left, so that no request is too large. */
  spend(now: number, node: NodeId, amount: number): void {
    const from = Math.max(this.usedUntil.get(node) ?? -Infinity, now - BURST_MS);
    this.usedUntil.set(node, from + (1000 * amount) / this.perSecond);
  }
}
