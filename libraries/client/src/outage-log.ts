/** Reports the problems that have no call to reject, because they happen in the background. */

import { isError } from "@quorate/kernel";
import type { QuorateError } from "@quorate/calls";
import type { Log } from "@quorate/net/log";

/** The least time between two warnings about the same activity. */
export const REPEAT_MS = 60_000;

/** Logs that a background activity keeps failing, at most once a minute, and then that it has recovered. */
export class OutageLog {
  private readonly logger: Log;
  private readonly activity: string;
  private warnedAt = -Infinity;
  /** Whether the last line in the log says that the activity is failing. */
  private isReported = false;

  /** @param activity - The subject of the log lines, such as `the job cleanup`. */
  constructor(logger: Log, activity: string) {
    this.logger = logger;
    this.activity = activity;
  }

  failed({ code, summary }: QuorateError): void {
    if (code === "closed" || performance.now() - this.warnedAt < REPEAT_MS) return;
    this.warnedAt = performance.now();
    this.isReported = true;
    const problem = code === "refused" ? "is refused" : "cannot reach the server";
    this.logger.warn({ code }, `${this.activity} ${problem}, and keeps trying: ${summary}`);
  }

  succeeded(): void {
    if (!this.isReported) return;
    this.isReported = false;
    // This is a warning too, so that whoever has seen the problem also sees its end.
    this.logger.warn(`${this.activity} has reached the server again`);
  }
}

/**
 * Whether an error only says that work has obeyed its signal. Node's functions wrap the signal's reason in an
 * AbortError.
 */
export function isAbortOf(signal: AbortSignal, error: unknown): boolean {
  return signal.aborted && (error === signal.reason || (isError(error) && error.cause === signal.reason));
}
