/**
 * A rate limiter (a token bucket) for the work that each node can demand, such as the bytes that it is sent. A request
 * of a few bytes can ask for megabytes, so without a limit one node could keep this one busy.
 */

import { BoundedMap, type NodeId } from "@quorate/kernel";
import { TokenBucket } from "@quorate/kernel/token-bucket";

const NODES_MAX = 1_024;
/** The size of a burst: a node that has been idle may demand the work of this many milliseconds at once. */
const BURST_MS = 2_000;

/** The key under which all unknown nodes share one rate limit, because an attacker can make up any number of names. */
export const UNKNOWN_NODES: NodeId = "";

export class RateLimiter {
  private readonly perSecond: number;
  /** Each node's bucket. A token is the work that the rate allows in one millisecond. */
  private readonly buckets: BoundedMap<NodeId, TokenBucket> = new BoundedMap(NODES_MAX);

  constructor(perSecond: number) {
    this.perSecond = perSecond;
  }

  /** Returns how long a node must wait before it may demand more, or 0 if it may do so now. */
  waitMs(now: number, node: NodeId): number {
    return Math.max(0, -(this.buckets.get(node)?.left(now) ?? 0));
  }

  /** Charges a node for work that is done. The amount may exceed what is left, so that no request is too large. */
  spend(now: number, node: NodeId, amount: number): void {
    const bucket = this.buckets.get(node) ?? new TokenBucket(BURST_MS, 1);
    bucket.spend(now, (1000 * amount) / this.perSecond);
    this.buckets.set(node, bucket);
  }
}
