/** The timeout error, and helpers that limit the wait for a promise. */

import { type CallOptions, type CallOutcome, QuorateError, waitFor } from "@quorate/calls";
import { limitWait } from "@quorate/net/wait";

export class TimeLimit extends QuorateError {
  override readonly name = "TimeLimit";

  constructor(options?: ErrorOptions) {
    super("unavailable", "the transaction has reached its time limit", "never", options);
  }
}

/** @throws TimeLimit if the promise is not settled at `deadlineMs`, by `performance.now` */
export function within<T>(deadlineMs: number, promise: Promise<T>): Promise<T> {
  return limitWait(promise, { ms: deadlineMs - performance.now() }, () => {
    throw new TimeLimit();
  });
}

/** Like `waitFor`, but `work` gets a signal that aborts when the wait has ended, so that it stops retrying. */
export async function waitAndStop<T>(
  work: (signal: AbortSignal) => Promise<T>,
  options: CallOptions,
  what: string,
  outcome?: CallOutcome,
): Promise<T> {
  const stop = new AbortController();
  try {
    return await waitFor(work(stop.signal), options, what, outcome);
  } finally {
    stop.abort();
  }
}
