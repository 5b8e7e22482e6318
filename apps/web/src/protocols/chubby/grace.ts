/**
 * Computes a client's grace periods: the times when its lease has expired and its session is in jeopardy (Burrows 2006,
 * §2.8).
 */

import type { Sessions } from "./leases.ts";

export interface Grace {
  /** The start of the grace period, which is when the client's lease expired. */
  readonly fromMs: number;
  /** The end of the grace period. While the period is still open, this is when it will run out. */
  readonly endMs: number;
  readonly result: "open" | "safe" | "expired";
  /** False for a client with the planted bug that makes it keep using its session after the lease has expired. */
  readonly hasJeopardy: boolean;
}

/** Returns the grace periods that have begun by `atMs`, each in the state that it has at that time. */
export function gracePeriods({ deadlines }: Sessions, atMs: number): readonly Grace[] {
  const periods: Grace[] = [];
  const spans = deadlines.between(0, atMs);
  for (const [i, { atMs: sinceMs, value: times }] of spans.entries()) {
    const next = spans[i + 1];
    const untilMs = next?.atMs ?? atMs;
    if (times === undefined || times.leaseEndMs > untilMs) continue;
    const { session, leaseEndMs, graceEndMs, hasJeopardy } = times;
    // A KeepAlive reply can arrive so late that the lease it grants has already expired. The client's previous grace
    // period then continues.
    const isContinued = leaseEndMs <= sinceMs && spans[i - 1]?.value?.session === session;
    const fromMs = (isContinued ? periods.pop()?.fromMs : undefined) ?? Math.max(sinceMs, leaseEndMs);
    const isInTime = untilMs < graceEndMs;
    if (next === undefined) {
      periods.push({ fromMs, endMs: graceEndMs, result: isInTime ? "open" : "expired", hasJeopardy });
    } else if (next.value?.session === session) {
      periods.push({ fromMs, endMs: untilMs, result: "safe", hasJeopardy });
    } else periods.push({ fromMs, endMs: Math.min(untilMs, graceEndMs), result: "expired", hasJeopardy });
  }
  return periods;
}

/**
 * Returns the state of a client's session, judged only by its deadlines. A paused client may not have noticed that
 * state yet.
 */
export function stateAt({ deadlines }: Sessions, atMs: number): "safe" | "jeopardy" | "no session" {
  const times = deadlines.at(atMs);
  if (times === undefined || atMs >= times.graceEndMs) return "no session";
  return atMs < times.leaseEndMs ? "safe" : "jeopardy";
}
