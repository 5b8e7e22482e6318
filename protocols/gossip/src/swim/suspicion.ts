/**
 * How long a suspect has to refute (Lifeguard, "dynamic suspicion timeouts").
 *
 * The timeout starts at its maximum and decreases with each other member that
 * confirms the suspicion: a single accuser may itself be the faulty node.
 */

import type { SwimConfig } from "./config.ts";
import { ln, log10 } from "../logarithm.ts";
import type { Incarnation, Name } from "./member.ts";

export class Suspicion {
  readonly incarnation: Incarnation;
  readonly startedAt: number;
  /** Number of confirmations that reduce the timeout to its minimum. */
  readonly confirmationsMax: number;
  readonly minMs: number;
  readonly maxMs: number;
  /** Whether the timeout has already been extended once, because this node was stalled when it expired. */
  extended = false;
  /** The members that suspect the node, including the first accuser. */
  private readonly accusers: Set<Name>;

  /**
   * Starts a suspicion.
   * @param known - Number of members in the table.
   * @param present - Number of members that are alive or suspect.
   */
  constructor(
    config: SwimConfig,
    { known, present }: { readonly known: number; readonly present: number },
    accuser: Name,
    incarnation: Incarnation,
    now: number,
  ) {
    const { suspicionMult, suspicionMaxMult } = config;
    this.incarnation = incarnation;
    this.startedAt = now;
    const confirmationsMax = Math.max(0, suspicionMult - 2);
    // If the cluster has too few other members to confirm the suspicion `confirmationsMax` times, expect no
    // confirmations and use the minimum timeout at once.
    this.confirmationsMax = present - 2 < confirmationsMax ? 0 : confirmationsMax;
    this.minMs = suspicionMinMs(config, known);
    this.maxMs = suspicionMaxMult * this.minMs;
    this.accusers = new Set([accuser]);
  }

  get confirmations(): number {
    return this.accusers.size - 1;
  }

  /**
   * Adds a confirmation. Returns false if it does not count, because it is a duplicate or enough have arrived already.
   */
  confirm(accuser: Name): boolean {
    if (this.confirmations >= this.confirmationsMax || this.accusers.has(accuser)) return false;
    this.accusers.add(accuser);
    return true;
  }

  /** Time from `now` until the suspect is declared dead. Negative if the timeout has passed. */
  remainingMs(now: number): number {
    return this.timeoutMs() - (now - this.startedAt);
  }

  private timeoutMs(): number {
    const { minMs, maxMs, confirmationsMax, confirmations } = this;
    if (confirmationsMax === 0) return minMs;
    const share = ln(confirmations + 1) / ln(confirmationsMax + 1);
    return Math.max(minMs, Math.floor(maxMs - share * (maxMs - minMs)));
  }
}

/** The minimum timeout: suspicionMult * max(1, log10 n) * probe interval. */
export function suspicionMinMs(config: SwimConfig, known: number): number {
  const scale = Math.max(1, log10(Math.max(1, known)));
  return Math.floor((config.suspicionMult * Math.floor(scale * 1000 + 1e-6) * config.probeIntervalMs) / 1000);
}
