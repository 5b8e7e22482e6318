/**
 * Calculates from the settings how long it takes to detect a crash. The bounds are the guarantees of SWIM (§4.3,
 * time-bounded completeness) and Lifeguard (dynamic suspicion timeouts), and assume no packet loss and no slow nodes.
 */

import type { SwimConfig } from "./config.ts";
import { ln } from "../logarithm.ts";
import { Suspicion } from "./suspicion.ts";

/** Milliseconds from the last ack of a member until others declare it dead. */
export interface DetectionBounds {
  /** The earliest that any node declares the member dead: one failed probe plus the shortest suspicion timeout. */
  readonly minMs: number;
  /**
   * The latest time by which all nodes have declared the member dead. It allows time for every node to probe the member
   * and confirm the suspicion.
   */
  readonly maxMs: number;
  /** The earliest that the member is declared dead if nobody confirms the suspicion. */
  readonly unconfirmedMs: number;
}

/**
 * Returns the bounds on the time to detect a crash.
 * @param members - Size of the cluster, the crashed member included.
 */
export function detectionBounds(config: SwimConfig, members: number): DetectionBounds {
  const { probeIntervalMs, gossipIntervalMs, gossipNodes } = config;
  const { minMs, maxMs, confirmationsMax } = new Suspicion(
    config,
    { known: members, present: members },
    config.name,
    0,
    0,
  );
  // The longest gap between two probes of a member occurs when it is first in one round and last in the next.
  const turnMs = (2 * members - 1) * probeIntervalMs;
  const spreadMs = Math.ceil(ln(members) / ln(1 + gossipNodes)) * gossipIntervalMs;
  return {
    minMs: probeIntervalMs + minMs,
    maxMs: turnMs + probeIntervalMs + minMs + spreadMs,
    unconfirmedMs: probeIntervalMs + (confirmationsMax === 0 ? minMs : maxMs),
  };
}
