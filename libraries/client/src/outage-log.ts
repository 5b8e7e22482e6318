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
  /** The log that reports an outage for all activities of a client, unless this is that log. */
  private readonly ofClient: OutageLog | undefined;
  private warnedAt = -Infinity;
  /** Whether the last line in the log says that the activity is failing. */
  private isReported = false;

  /** @param activity - The subject of the log lines, such as `the job cleanup`. */
  constructor(logger: Log, activity: string, ofClient?: OutageLog) {
    this.logger = logger;
    this.activity = activity;
    this.ofClient = ofClient;
  }

  /**
   * Returns the log of one of the client's activities. It reports only refusals itself, because an outage affects all
   * activities, and there can be thousands.
   */
  of(activity: string): OutageLog {
    return new OutageLog(this.logger, activity, this);
  }

  failed(error: QuorateError): void {
    const { code, summary } = error;
    if (code !== "refused" && this.ofClient !== undefined) return this.ofClient.failed(error);
    if (code === "closed" || performance.now() - this.warnedAt < REPEAT_MS) return;
    this.warnedAt = performance.now();
    this.isReported = true;
    const problem = code === "refused" ? "is refused" : "cannot reach the server";
    this.logger.warn({ code }, `${this.activity} ${problem}, and keeps trying: ${summary}`);
  }

  succeeded(): void {
    this.ofClient?.succeeded();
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
