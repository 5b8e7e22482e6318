/** The periods in which the session of a client is in jeopardy (Burrows 2006, §2.8). */

import type { Sessions } from "./leases.ts";

export interface Grace {
  /** The end of the client's lease. */
  readonly fromMs: number;
  /** For an open period, when it will run out. */
  readonly endMs: number;
  readonly result: "open" | "safe" | "expired";
  /** See `Deadlines`. */
  readonly hasJeopardy: boolean;
}

/** The grace periods that have begun by `atMs`, as they are at that time. */
export function gracePeriods({ deadlines }: Sessions, atMs: number): readonly Grace[] {
  const periods: Grace[] = [];
  const spans = deadlines.between(0, atMs);
  for (const [i, { atMs: sinceMs, value: times }] of spans.entries()) {
    const next = spans[i + 1];
    const untilMs = next?.atMs ?? atMs;
    if (times === undefined || times.leaseEndMs > untilMs) continue;
    const { session, leaseEndMs, graceEndMs, hasJeopardy } = times;
    // A late answer continues the period.
    const isContinued = leaseEndMs <= sinceMs && spans[i - 1]?.value?.session === session;
    const fromMs =
      (isContinued ? periods.pop()?.fromMs : undefined) ?? Math.max(sinceMs, leaseEndMs);
    const isInTime = untilMs < graceEndMs;
    if (next === undefined) {
      periods.push({
        fromMs,
        endMs: graceEndMs,
        result: isInTime ? "open" : "expired",
        hasJeopardy,
      });
    } else if (next.value?.session === session) {
      periods.push({ fromMs, endMs: untilMs, result: "safe", hasJeopardy });
    } else
      periods.push({
        fromMs,
        endMs: Math.min(untilMs, graceEndMs),
        result: "expired",
        hasJeopardy,
      });
  }
  return periods;
}

/** The state of a client's session by the time alone. A paused client notices it later. */
export function stateAt({ deadlines }: Sessions, atMs: number): "safe" | "jeopardy" | "no session" {
  const times = deadlines.at(atMs);
  if (times === undefined || atMs >= times.graceEndMs) return "no session";
  return atMs < times.leaseEndMs ? "safe" : "jeopardy";
}
