/** What a client saw in a cell of the table of faults, and whether that is worse than with the original. */

export interface Seen {
  readonly calls: number;
  readonly failedCalls: number;
  readonly lostSessions: number;
  readonly lostLeaderships: number;
  readonly reconnections: number;
  /** The duration of the longest call, whether it succeeded or not. */
  readonly longestWaitMs: number;
  /** Whether calls succeeded again after the fault had ended. */
  readonly hasRecovered: boolean;
  /** The number of failed calls for each error message. */
  readonly errors: Readonly<Record<string, number>>;
}

export interface CellResult {
  /** The day of the run, as YYYY-MM-DD. */
  readonly date: string;
  readonly quorate: Seen;
  readonly original: Seen;
}

/** Sums up the lines that a client has reported. `clients.ts` describes them. */
export function seenIn(lines: readonly string[], reconnections: number, hasRecovered: boolean): Seen {
  const calls = lines.flatMap((line) => {
    const [, outcome, ms, reason = ""] = /^(succeeded|failed) (\d+) ?(.*)/.exec(line) ?? [];
    return outcome === undefined ? [] : [{ isFailed: outcome === "failed", ms: Number(ms), reason }];
  });
  const failed = calls.filter(({ isFailed }) => isFailed);
  const errors: Record<string, number> = {};
  for (const { reason } of failed) errors[reason] = (errors[reason] ?? 0) + 1;
  return {
    calls: calls.length,
    failedCalls: failed.length,
    lostSessions: lines.filter((line) => line === "lost session").length,
    lostLeaderships: lines.filter((line) => line === "lost leadership").length,
    reconnections,
    longestWaitMs: Math.max(0, ...calls.map(({ ms }) => ms)),
    hasRecovered,
    errors,
  };
}

/**
 * Whether a client fared worse in one run than in another. Election timeouts are random, so the number of failed calls
 * varies between runs of the same server. It counts only if it is higher by more than five, which are the calls of one
 * second, and by more than a quarter.
 */
function isWorse(seen: Seen, than: Seen): boolean {
  if (seen.hasRecovered !== than.hasRecovered) return than.hasRecovered;
  return (
    seen.lostSessions > than.lostSessions ||
    seen.lostLeaderships > than.lostLeaderships ||
    seen.failedCalls > Math.max(than.failedCalls + 5, 1.25 * than.failedCalls)
  );
}

export function verdictOf({ quorate, original }: CellResult): "worse" | "same" | "better" {
  if (isWorse(quorate, original)) return "worse";
  return isWorse(original, quorate) ? "better" : "same";
}
