/** Helpers for waits that a signal can cut short. */

import { setMaxListeners } from "node:events";

import { type CallOptions, detached, type Limit, limited, LONGEST_TIMER_MS } from "@quorate/calls";
import { limitWait } from "@quorate/net/wait";

/**
 * Like `limited`, but any number of requests may listen to the limit at once, as when all keys of a prefix are read.
 */
export function withLimit<T>(
  options: CallOptions | undefined,
  call: (limit: Limit | undefined) => Promise<T>,
  known?: Readonly<Record<string, true>>,
): Promise<T> {
  if (options === undefined) return call(undefined);
  const begin = (limit: Limit | undefined): Promise<T> => {
    if (limit !== undefined) setMaxListeners(0, limit.signal);
    return call(limit);
  };
  return limited(options, begin, known);
}

/**
 * Like `AbortSignal.any`, but the signal's listeners run outside the async context of whoever aborts a source. Call
 * `detach` to stop listening to the sources.
 */
export function anyOf(...sources: readonly (AbortSignal | undefined)[]): {
  readonly signal: AbortSignal;
  readonly detach: () => void;
} {
  const controller = new AbortController();
  const detach = (): void => {
    for (const source of sources) source?.removeEventListener("abort", check);
  };
  const check = (): void => {
    const aborted = sources.find((source) => source?.aborted === true);
    if (aborted === undefined) return;
    detach();
    // The application may listen to this signal, as it does to that of a lock.
    detached(() => controller.abort(aborted.reason));
  };
  for (const source of sources) source?.addEventListener("abort", check);
  check();
  return { signal: controller.signal, detach };
}

/** Waits for the promise, but rejects with the signal's reason as soon as the signal aborts. */
export function orAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return limitWait(promise, { signal }, () => {
    throw signal.reason;
  });
}

/**
 * Works like an `AbortController`, but creates its signal and its reason only if somebody asks for the signal. Most
 * work under a lock never does, and an error with its stack trace is the most expensive part of a free lock.
 */
export class LazyAbort {
  private controller: AbortController | undefined;
  private reason: (() => unknown) | undefined;

  get signal(): AbortSignal {
    if (this.controller === undefined) {
      this.controller = new AbortController();
      if (this.reason !== undefined) this.controller.abort(this.reason());
    }
    return this.controller.signal;
  }

  abort(reason: () => unknown): void {
    const { controller } = this;
    this.reason ??= reason;
    // The application listens to this signal.
    if (controller !== undefined) detached(() => controller.abort(reason()));
  }
}

/**
 * Keeps Node from exiting until the timer is cleared. Leases and watches run in the background, so a call that waits
 * for a lock, or a leader that only waits for its signal, would otherwise leave Node with nothing to do, and its
 * process would exit silently.
 */
export function keepProcessRunning(): NodeJS.Timeout {
  return setInterval(() => {}, LONGEST_TIMER_MS);
}
